package console

import (
	"maps"
	"slices"

	"andon/correction"
	"andon/internal/lib/words"
)

// IsShort reports whether the page is a short confirmation instead of the whole form. That needs a link
// that names a complete correction, and an address for the Edit link that can hold all its values.
func (d *newCorrectionPage) IsShort() bool {
	return d.Has("short") && d.Summary != nil && d.Link() != emptyCorrectionForm
}

// ServedInstead returns the model that the callers of a stop get, if it is the same for all of them.
func (s *correctionSummary) ServedInstead() string {
	if s.Kind != correction.Stop || s.Shadow() || len(s.Preview.Instead) != 1 {
		return ""
	}
	instead := s.Preview.Instead[0]
	if instead.But != "" || len(instead.Versions)+len(instead.APIs) > 0 {
		return ""
	}
	return instead.By
}

// hiddenInput is a value that a form sends without a visible field.
type hiddenInput struct{ Name, Value string }

// HiddenInputs returns the values that the confirmation has no field for.
func (d *newCorrectionPage) HiddenInputs() (inputs []hiddenInput) {
	for _, name := range slices.Sorted(maps.Keys(d.Values)) {
		hasOwnInput := slices.Contains([]string{"reason", "case", "overturned"}, name)
		if d.isPartOfLink(name) && !hasOwnInput {
			inputs = append(inputs, hiddenInput{name, d.Get(name)})
		}
	}
	return inputs
}

// confirmedValue is a row of the confirmation.
type confirmedValue struct {
	Label  string
	Values []string
}

// ConfirmedValues returns the conditions and texts that the link filled in, because the summary does not
// state all of them and the operator must see everything that will be stored.
func (d *newCorrectionPage) ConfirmedValues() (rows []confirmedValue) {
	reader := correctionForm{Values: d.Values}
	for _, x := range slices.Concat(scopeFields, correctionFields.Exceptions) {
		if !d.isEdited(x) {
			continue
		}
		values := []string{d.read(x.Name)}
		if x.Several {
			values = words.FewItems(reader.readList(x.Name), listed)
		}
		rows = append(rows, confirmedValue{x.Label, values})
	}
	for _, text := range []choice{{"public_reason", "Message to callers"}, {"incident", "Incident"}, {"ticket", "Ticket"}} {
		if value := d.read(text.Value); value != "" {
			rows = append(rows, confirmedValue{text.Says, []string{value}})
		}
	}
	return rows
}
