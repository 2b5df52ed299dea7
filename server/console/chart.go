package console

import (
	"math"
	"math/big"
	"strconv"
	"strings"

	"acquired/server/shared/frontend/statement"
)

// total is an exact sum of amounts. It is written with the most decimals that any of them has.
type total struct {
	sum      big.Rat
	decimals int
}

func (t *total) add(amounts ...string) *total {
	for _, amount := range amounts {
		if value, ok := new(big.Rat).SetString(amount); ok {
			_, fraction, _ := strings.Cut(amount, ".")
			t.sum.Add(&t.sum, value)
			t.decimals = max(t.decimals, len(fraction))
		}
	}
	return t
}

func (t *total) subtract(amount string) *total {
	if positive, negative := strings.CutPrefix(amount, "-"); negative {
		return t.add(positive)
	}
	return t.add("-" + amount)
}

func (t *total) String() string { return t.sum.FloatString(t.decimals) }

// approximate is precise enough for drawing and sorting.
func approximate(amount string) float64 {
	value, _ := strconv.ParseFloat(amount, 64)
	return value
}

// axis is the scale of a chart, from 0 to a round number.
type axis struct {
	top float64
	// Ticks label the start, the middle and the top.
	Ticks [3]string
}

func axisFor(largest float64) axis {
	if largest <= 0 {
		largest = 1
	}
	exponent := int(math.Floor(math.Log10(largest)))
	a := axis{}
	// The top of the axis is the smallest of these multiples of a power of ten that fits the largest value.
	for _, step := range []float64{1, 2, 4, 6, 8, 10} {
		if a.top = step * math.Pow10(exponent); a.top >= largest {
			break
		}
	}
	// Use enough decimals to show the middle tick. The 1e-9 absorbs floating-point error.
	decimals := max(0, -int(math.Floor(math.Log10(a.top/2)+1e-9)))
	a.Ticks = [3]string{"0", strconv.FormatFloat(a.top/2, 'f', decimals, 64), strconv.FormatFloat(a.top, 'f', decimals, 64)}
	return a
}

// percent returns the length of an amount as a percentage of the axis, to one decimal. A positive amount gets at least
// 0.5, so that it stays visible.
func (a axis) percent(amount string) float64 {
	value := approximate(amount)
	if value <= 0 {
		return 0
	}
	return math.Max(0.5, math.Round(1000*value/a.top)/10)
}

// columnChart shows amounts over time.
type columnChart struct {
	Title, Asset, Total string
	Axis                axis
	Bars                []bar
	// Layers divide the bars, from the bottom up. A chart need not have any.
	Layers []layer
}

// layer is one part of all bars of a chart.
type layer struct {
	Name string
	Bars []bar
}

// addLayer stacks one segment on each bar, above the existing layers. As in SVG, Y counts down from the top, so 100 is
// the baseline.
func (c *columnChart) addLayer(name string, bars []bar) {
	for i := range bars {
		base := 100.0
		if len(c.Layers) > 0 {
			base = c.Layers[len(c.Layers)-1].Bars[i].Y
		}
		height := math.Round(10_000*max(0, approximate(bars[i].Amount))/c.Axis.top) / 100
		bars[i].X, bars[i].Height, bars[i].Y = c.Bars[i].X, height, math.Round(100*(base-height))/100
	}
	c.Layers = append(c.Layers, layer{name, bars})
}

// bar is one period of a columnChart. Each takes 10 units of width, and the chart is 100 high.
type bar struct {
	Label, Time, Amount string
	X                   int
	Y, Height           float64
}

// round rewrites the amounts of a chart at the scale of its asset.
func (c *columnChart) round(scale int) {
	c.Total = statement.AtScale(c.Total, scale)
	for i, b := range c.Bars {
		if b.Amount != "" {
			c.Bars[i].Amount = statement.AtScale(b.Amount, scale)
		}
	}
}

func newColumnChart(title, asset string, bars []bar) columnChart {
	largest, sum := 0.0, &total{}
	for _, b := range bars {
		largest = max(largest, approximate(b.Amount))
		sum.add(b.Amount)
	}
	c := columnChart{Title: title, Asset: asset, Total: sum.String(), Axis: axisFor(largest), Bars: bars}
	for i := range bars {
		bars[i].X, bars[i].Height = 10*i+1, c.Axis.percent(bars[i].Amount)
		bars[i].Y = 100 - bars[i].Height
	}
	return c
}
