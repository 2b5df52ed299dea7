package console

import (
	"cmp"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file lists and sorts the contents of a folder, and acts on the rows that the user has selected.

// maxSortedFiles limits the entries that a page examines to sort them. The API lists them only by name.
const maxSortedFiles = 20_000

// fileOrder is the order of a listing. In a URL it is the name of a column, after a minus sign if it is descending.
type fileOrder struct {
	column       string
	isDescending bool
}

// byName is the order of the API.
var byName = fileOrder{column: "name"}

var fileColumns = map[string]func(a, b *pb.DriveFile) int{
	"name":     func(a, b *pb.DriveFile) int { return cmp.Compare(a.Path, b.Path) },
	"size":     func(a, b *pb.DriveFile) int { return cmp.Compare(a.Size, b.Size) },
	"uploaded": func(a, b *pb.DriveFile) int { return cmp.Compare(a.CreatedUnixNanos, b.CreatedUnixNanos) },
}

func parseFileOrder(text string) (order fileOrder, err error) {
	order.column, order.isDescending = strings.CutPrefix(cmp.Or(text, "name"), "-")
	if fileColumns[order.column] == nil {
		return order, fault.Invalid.New("files can be sorted by name, size or uploaded, but not by %s", fault.Quote(text))
	}
	return order, nil
}

func (o fileOrder) compare(a, b *pb.DriveFile) int {
	if o.isDescending {
		a, b = b, a
	}
	return fileColumns[o.column](a, b)
}

// sortLink is the heading of a column that can be sorted.
type sortLink struct {
	Label, Address string
	// State is "ascending" or "descending" for the column that is sorted now.
	State string
}

// SortLinks returns the headings. Sizes and times start with the greatest, and a second click reverses the order.
func (p folderPage) SortLinks() (links []sortLink) {
	for _, label := range []string{"Name", "Size", "Uploaded"} {
		link, column := sortLink{Label: label}, strings.ToLower(label)
		descends := column != "name"
		if column == p.order.column {
			link.State, descends = "ascending", !p.order.isDescending
			if p.order.isDescending {
				link.State = "descending"
			}
		}
		if descends {
			column = "-" + column
		}
		link.Address = address("/files/", "path", p.Path, "q", p.Text, "sort", column)
		links = append(links, link)
	}
	return links
}

// listFiles fills in one page of the folder's contents, or of the matches below it.
func (p *folderPage) listFiles(v *visit) (err error) {
	if p.order, err = parseFileOrder(v.URL.Query().Get("sort")); err != nil {
		return err
	}
	fetch := v.filesIn(p.Path, p.Text != "")
	isMatch := func(f *pb.DriveFile) bool { return matches(p.Text, fileName(f.Path)) }
	if p.order != byName {
		all, isComplete, err := fetchUpTo(maxSortedFiles/maxItems, fetch)
		if err != nil {
			return err
		}
		if isComplete {
			all = slices.DeleteFunc(all, func(f *pb.DriveFile) bool { return !isMatch(f) })
			slices.SortStableFunc(all, p.order.compare)
			p.Files, err = pageOfSorted(v, all)
			return err
		}
		p.order, p.TooLargeToSort = byName, true
	}
	if p.Text != "" {
		fetch = filtered(fetch, maxItems, isMatch)
	}
	p.Files, err = scanList(v, "cursor", rows, maxFilterFetches, fetch)
	return err
}

// exposure says whether a share or a public link opens a file or folder, as far as the user can see.
type exposure struct{ IsShared, IsPublic bool }

func (e *exposure) add(s *pb.DriveShare) {
	e.IsPublic = e.IsPublic || s.Inactive == "" && s.Link
	e.IsShared = e.IsShared || s.Inactive == "" && len(s.With) > 0
}

// markExposed finds the rows that have a share or a link of their own.
func (p *folderPage) markExposed(v *visit) error {
	if p.DrivePath == "" || len(p.Files.Items) == 0 {
		return nil
	}
	shares, err := fetchAll("shares", v.sharesOf(p.DrivePath))
	p.Exposed = make(map[string]exposure)
	for _, s := range shares {
		marked := p.Exposed[s.Path]
		marked.add(s)
		p.Exposed[s.Path] = marked
	}
	return err
}

// selection is some files and folders below one folder.
type selection struct {
	folder string
	// paths are sorted, and none is inside another.
	paths []string
}

func readSelection(v *visit) selection {
	chosen := selection{folder: strings.TrimSuffix(v.PostFormValue("path"), "/") + "/"}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(v.PostForm["selected"]))) {
		path := chosen.folder + name
		isCovered := len(chosen.paths) > 0 && isFolderAbove(chosen.paths[len(chosen.paths)-1], path)
		if name != "" && !isCovered {
			chosen.paths = append(chosen.paths, path)
		}
	}
	return chosen
}

// withSelection serves a button below a listing. A refusal is shown on the folder's page.
func withSelection(act func(*visit, selection) error) func(*visit) error {
	return func(v *visit) error {
		var err error
		chosen := readSelection(v)
		switch {
		case len(chosen.paths) == 0:
			err = fault.Invalid.New("select at least one file or folder first")
		case len(chosen.paths) > rows:
			err = fault.Invalid.New("select at most %d files and folders", rows)
		default:
			err = act(v, chosen)
		}
		if refusal := formRefusal(err); refusal != nil && refusal.Kind != fault.Unavailable {
			return v.confirmWith("", []string{"nothing was done: " + fault.Message(fault.WithoutStep(refusal))}, filePage(chosen.folder))
		}
		return err
	}
}

// TrashesSelection reports whether the listing has a button that trashes the selected rows. That asks for no
// confirmation, so it requires Undo, which the recipient of a share lacks.
func (p folderPage) TrashesSelection() bool { return p.Writable && shareID(p.Path) == "" }

// trashSelection moves all of it to the trash, or nothing.
func trashSelection(v *visit, chosen selection) error {
	if shareID(chosen.folder) != "" {
		return fault.Invalid.New("you cannot undo a removal from a shared folder, so open each file or folder, and move it to the trash there")
	}
	req := &pb.DriveOpRequest{}
	for _, path := range chosen.paths {
		req.Steps = append(req.Steps, &pb.FileStep{Step: &pb.FileStep_Remove{Remove: path}})
	}
	removed, err := v.drive.Op(v.once(), req)
	if err != nil {
		return err
	}
	v.offerUndo(chosen.folder, removed)
	return v.confirm("Moved "+countItems(len(chosen.paths))+" to the trash.", filePage(chosen.folder))
}

const zipPath = "/files/zip"

// zipSelection sends it as one file, which may outlast pageTimeout.
func zipSelection(v *visit, chosen selection) error {
	if v.site.Zip == nil {
		return missing(v)
	}
	return v.site.Zip(v.w, v.WithContext(v.connection), v.drive, chosen.folder, chosen.paths...)
}
