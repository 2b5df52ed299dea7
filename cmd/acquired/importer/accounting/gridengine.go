package accounting

import (
	"slices"
	"strings"
)

// These are positions in gridEngineColumns. Grid Engine separates cells with colons, and does not quote the job name
// or the account, which users choose and which can contain colons too. Counting the cells does not reveal such
// colons, because a row can have any number of extra cells at its end. Only the positions of the numeric cells do.
const (
	gridName      = 4
	gridJobNumber = 5
	gridAccount   = 6
	gridPriority  = 7
	gridProject   = 31
	gridPE        = 33
	gridSlots     = 34
	gridCells     = 42
)

func isNumeric(cell string) bool { return cell != "" && strings.Trim(cell, "0123456789.-+e") == "" }

// realignGridEngine returns every way to merge cells back into the job name and the account that leaves numbers in
// the numeric columns. shift is the number of colons in both texts together, and inName is the number in the job
// name.
func realignGridEngine(cells []string) (readings [][]string) {
	for shift := 0; shift <= len(cells)-gridCells && len(readings) <= maxReadings; shift++ {
		rest := cells[shift:]
		if !isNumeric(rest[gridSlots]) || isNumeric(rest[gridPE]) || slices.ContainsFunc(rest[gridPriority:gridProject], func(cell string) bool { return !isNumeric(cell) }) {
			continue
		}
		for inName := 0; inName <= shift && len(readings) <= maxReadings; inName++ {
			if isNumeric(cells[gridJobNumber+inName]) {
				readings = append(readings, mergeCells(mergeCells(cells, gridName, inName, ":"), gridAccount, shift-inName, ":"))
			}
		}
	}
	if len(readings) == 0 && isNumeric(cells[gridJobNumber]) && isNumeric(cells[gridPriority]) && isNumeric(cells[gridSlots]) {
		return [][]string{cells} // a version that leaves some of the numbers out
	}
	return readings
}
