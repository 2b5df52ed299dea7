package console

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// curve is an SVG chart of the money that is left in an allocation over its period. The chart is 1000 units wide and
// 100 high, and y counts down from the top.
type curve struct {
	Axis axis
	// Past, Forecast and Even are the points of three lines. Even is the steady pace that would use up the allocation
	// exactly at its end.
	Past, Forecast, Even string
	// Today is the x coordinate of the current time.
	Today float64
	// Marks label the start, the middle and the end.
	Marks [3]string
	// Summary has the figures for those who cannot see the lines.
	Summary string
}

// newCurve returns nil if the API gave no use by month.
func newCurve(a allocationView, now time.Time) *curve {
	whole := approximate(a.Total)
	if len(a.UsedByMonth) == 0 || whole <= 0 {
		return nil
	}
	start, end := a.StartUnixNanos, a.EndUnixNanos
	c := &curve{Axis: axis{top: whole}, Marks: [3]string{day(start), day(start + (end-start)/2), lastDay(end)}}
	c.Axis.Ticks = [3]string{"0", roundAmount(whole / 2), roundAmount(whole)}
	x := func(at int64) float64 {
		return math.Round(10_000*float64(min(max(at, start), end)-start)/float64(end-start)) / 10
	}
	point := func(at int64, left float64) string {
		return fmt.Sprintf("%.1f,%.1f", x(at), 100-100*min(max(left/whole, 0), 1))
	}

	left := new(total).add(a.Total)
	points, summary := []string{point(start, whole)}, []string{money(a.Total, a.Asset) + " on " + day(start)}
	for _, used := range a.UsedByMonth[:len(a.UsedByMonth)-1] { // the current month ends at today's point
		month, _ := time.Parse(monthLayout, used.Name)
		monthEnd := month.AddDate(0, 1, 0).UnixNano()
		left.subtract(used.Amount)
		points = append(points, point(monthEnd, approximate(left.String())))
		summary = append(summary, money(left.String(), "")+" on "+lastDay(monthEnd))
	}
	remaining := new(total).add(a.Left, a.Reserved).String()
	today := point(now.UnixNano(), approximate(remaining))
	c.Past, c.Today = strings.Join(append(points, today), " "), x(now.UnixNano())
	c.Summary = strings.Join(append(summary, money(remaining, "")+" today"), "; ")
	c.Even = point(start, whole) + " " + point(end, 0)

	// The forecast falls in a straight line to zero at the time when the money runs out. If the allocation ends first,
	// the line stops there, with the unused share left.
	if runsOut := a.RunsOutUnixNanos; runsOut > now.UnixNano() {
		until := min(runsOut, end)
		unused := float64(runsOut-until) / float64(runsOut-now.UnixNano())
		c.Forecast = today + " " + point(until, approximate(remaining)*unused)
	}
	return c
}

// roundAmount writes a label of an axis.
func roundAmount(value float64) string {
	if value >= 100 || value == math.Trunc(value) {
		return fmt.Sprintf("%.0f", value)
	}
	return fmt.Sprintf("%.2f", value)
}
