package console

import (
	"html/template"
	"io"
	"sync"
)

// parsedPages maps the name of each page that has been shown to its *template.Template. Parsing all
// pages at once would take a tenth of a second of every node's start.
var parsedPages sync.Map

// renderPage writes a block of a page: "layout.html" for all of it, or "main" for its content.
func renderPage(w io.Writer, name, block string, c content) error {
	page, err := pageTemplate(name)
	if err != nil {
		return err
	}
	return page.ExecuteTemplate(w, block, c)
}

// pageTemplate returns the template of a page, with the layout and the shared parts.
func pageTemplate(name string) (*template.Template, error) {
	if page, ok := parsedPages.Load(name); ok {
		return page.(*template.Template), nil
	}
	file := name + ".html"
	page, err := template.New(file).Funcs(functions).ParseFS(files, "templates/layout.html", "templates/part_*.html", "templates/"+file)
	if err != nil {
		return nil, err
	}
	parsedPages.Store(name, page)
	return page, nil
}
