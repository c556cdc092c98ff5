// Package newparams brings the parameters of a new correction into the form in which Andon stores them.
package newparams

import (
	"andon/correction"
	"andon/internal/domain/execution/ready"
)

// Complete turns starred tool names into prefixes, adds the defaults of built-in rules, and reduces the white space in
// a filter's texts. It does not write to the filter or the slices that p had, and a second call changes nothing.
//
// Never call it for a stored correction, whose meaning must not change.
func Complete(p *correction.Params) error {
	ready.Complete(p)
	p.Filter = p.Filter.SingleBlanks()
	return p.MovePrefixes()
}
