package notifyapi

import "testing"

func TestReadableDates(t *testing.T) {
	for text, want := range map[string]string{
		"Allocation 1 of /project/2027-01 ends on 2027-03-31": "Allocation 1 of /project/2027-01 ends on 31 Mar 2027",
		"The budget for 2027-03 is used up":                   "The budget for March 2027 is used up",
		"add bo (end 2027-04-01T00:00:00Z)":                   "add bo (end 31 Mar 2027)",
		"start 2027-04-01T00:00:00Z":                          "start 1 Apr 2027, 00:00 UTC",
		"until 2027-04-01T12:30:00.5Z":                        "until 1 Apr 2027, 12:30 UTC",
		"award 2027-03":                                       "award 2027-03",
	} {
		if got := readableDates(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
