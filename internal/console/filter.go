package console

import (
	"net/url"
	"slices"
	"strings"

	"andon/internal/lib/words"
)

// filter says which part of a list the page's address asks for.
type filter struct {
	Path    string // of the page
	Label   string // of the field for words
	Words   string
	Choices []selection
	Command string // lists the same in a terminal
}

// selection is one thing to filter by. Its first value is the default.
type selection struct {
	Name   string
	Values []string
	Now    string
}

// filtered reads a filter from the page's address. Unknown values count as the default.
func (v *visit) filtered(label string, choices ...selection) *filter {
	q := v.r.URL.Query()
	f := &filter{Path: v.r.URL.Path, Label: label, Words: strings.TrimSpace(q.Get("q")), Choices: choices}
	for i := range f.Choices {
		c := &f.Choices[i]
		if c.Now = c.Values[0]; slices.Contains(c.Values, q.Get(c.Name)) {
			c.Now = q.Get(c.Name)
		}
	}
	return f
}

// search completes the query of a list, and the command that lists the same, with the words to look for.
func (v *visit) search(f *filter, q url.Values, command []string) {
	if f.Words != "" {
		q.Set("q", f.Words)
		command = append(command, "--search", f.Words)
	}
	if after := v.r.URL.Query().Get("after"); after != "" {
		q.Set("after", after)
	}
	f.Command = words.Command(command...)
}

// value returns the value of a choice.
func (f *filter) value(name string) string {
	for _, c := range f.Choices {
		if c.Name == name {
			return c.Now
		}
	}
	return ""
}

// Plain reports whether the list is the default one.
func (f *filter) Plain() bool {
	return f.Words == "" && !slices.ContainsFunc(f.Choices, func(c selection) bool { return c.Now != c.Values[0] })
}

// More returns the address of the next page of the list.
func (f *filter) More(after string) string {
	q := url.Values{"after": {after}}
	if f.Words != "" {
		q.Set("q", f.Words)
	}
	for _, c := range f.Choices {
		if c.Now != c.Values[0] {
			q.Set(c.Name, c.Now)
		}
	}
	return f.Path + "?" + q.Encode()
}
