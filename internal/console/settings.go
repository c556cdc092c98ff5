package console

import (
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/api/client"
)

// settingsPageSize is the number of rows on one page of a table in Settings or Plan.
const settingsPageSize = 25

// settingsResult is the outcome of a form in Settings. Its zero value means that no form was sent.
type settingsResult struct {
	incidentForm
	Done     string
	Secret   string // appears only in the response to the form that created it
	Warnings []api.Warning
}

// Checked reports whether a checkbox is selected: as it was submitted, or else as in current.
func (r settingsResult) Checked(form, name, value string, current []string) bool {
	if r.Is(form) {
		current = r.Values[name]
	}
	return slices.Contains(current, value)
}

// rejectSettingsForm shows a page again with the submitted values and the error. It returns errors
// that lead to another page, such as an expired login or an approval request.
func (v *visit) rejectSettingsForm(form string, err error, show func(settingsResult) error) error {
	p, ok := errors.AsType[*client.Problem](err)
	if !ok || p.Code == "unauthenticated" || p.Status == http.StatusForbidden || p.Code == "step_up_needed" {
		return err
	}
	return show(settingsResult{Act: form, Values: v.r.PostForm, Wrong: capital(explained(p))})
}

// withoutResult returns the GET handler of a page that also shows the results of its forms.
func withoutResult(show func(*visit, settingsResult) error) func(*visit) error {
	return func(v *visit) error { return show(v, settingsResult{}) }
}

func (v *visit) trimmedField(name string) string { return strings.TrimSpace(v.r.PostFormValue(name)) }

// splitField returns the parts of a submitted field that are not blank.
func (v *visit) splitField(name, separator string) (parts []string) {
	for part := range strings.SplitSeq(v.r.PostFormValue(name), separator) {
		if part = strings.TrimSpace(part); part != "" {
			parts = append(parts, part)
		}
	}
	return parts
}

// searchedRows is one page of the rows that match the search in the address.
type searchedRows[T any] struct {
	Rows               []T
	Filter             *filter
	First, Last, Total int
	Previous, Next     string // addresses of the adjacent pages
}

// searchRows searches and pages a list that the API returns whole. text returns what to search in a row.
func searchRows[T any](v *visit, path, label string, all []T, text func(T) string) searchedRows[T] {
	f := v.filtered(label)
	f.Path = path
	if wanted := strings.ToLower(f.Words); wanted != "" {
		all = slices.DeleteFunc(slices.Clone(all), func(row T) bool { return !strings.Contains(strings.ToLower(text(row)), wanted) })
	}
	start, err := strconv.Atoi(v.r.URL.Query().Get("after"))
	if err != nil || start < 0 || start >= len(all) {
		start = 0
	}
	end := min(start+settingsPageSize, len(all))
	found := searchedRows[T]{Rows: all[start:end], Filter: f, First: start + 1, Last: end, Total: len(all)}
	if start > 0 {
		found.Previous = f.More(strconv.Itoa(max(start-settingsPageSize, 0)))
	}
	if end < len(all) {
		found.Next = f.More(strconv.Itoa(end))
	}
	return found
}
