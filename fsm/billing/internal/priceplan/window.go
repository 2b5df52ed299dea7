package priceplan

import "acquired/fsm/core/calendar"

// Window is the part of a month during which one revision of a metric applies, so that the metric's definition and
// prices do not change. It includes From and excludes To.
type Window struct {
	Month    int64
	Revision uint32
	From, To int64
}

// Windows returns the windows of a metric in a month, in order.
func (versions Versions) Windows(metric string, month int64) (list []Window) {
	_, next := calendar.Month(month)
	for i := range versions {
		m := versions[i].Metric(metric)
		from, to := max(month, versions[i].From), next
		if i+1 < len(versions) {
			to = min(to, versions[i+1].From)
		}
		if m == nil || from >= to {
			continue
		}
		if last := len(list) - 1; last >= 0 && list[last].Revision == m.Revision {
			list[last].To = to
			continue
		}
		list = append(list, Window{month, m.Revision, from, to})
	}
	return list
}

// WindowAt returns the window of a metric that contains a time.
func (versions Versions) WindowAt(metric string, at int64) Window {
	month, _ := calendar.Month(at)
	for _, w := range versions.Windows(metric, month) {
		if w.From <= at && at < w.To {
			return w
		}
	}
	return Window{}
}
