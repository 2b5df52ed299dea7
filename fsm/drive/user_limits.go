package drive

import "acquired/fsm/core/userlimit"

var driveLimit = userlimit.Define(userlimit.Limit{
	Name: "drives", What: "drives", Default: maxDrives / 4,
	Remedy: "remove some drives",
})
