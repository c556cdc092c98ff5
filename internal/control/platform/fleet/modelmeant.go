package fleet

import (
	"fmt"
	"slices"
	"strconv"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
)

// ModelMeant returns the model that a name refers to, or the name itself if it is unknown.
func (n *ModelNames) ModelMeant(name string) string {
	if m, ok, err := n.Find(name); ok && err == nil {
		return m.Model
	}
	return name
}

// SubjectMeant replaces model names in the subject of a signal or incident, so that related
// data is found. A name for a single version is kept together with its model.
func (c *Service) SubjectMeant(s *incident.Subject) {
	names := c.ModelNames()
	var out []string
	for _, name := range s.Models {
		m, ok, err := names.Find(name)
		if !ok || err != nil || m.Version != "" {
			out = append(out, name)
		}
		if ok && err == nil && !slices.Contains(out, m.Model) {
			out = append(out, m.Model)
		}
	}
	s.Models = out
}

// WholeModels returns the models that names refer to. Names of a single version are an
// error.
func (c *Service) WholeModels(field string, given []string) ([]string, error) {
	names := c.ModelNames()
	if len(names.Models) == 0 {
		return given, nil
	}
	var out []string
	for i, name := range given {
		at := fmt.Sprintf("%s[%d]", field, i)
		m, ok, err := names.Find(name)
		if !ok {
			return nil, names.Unknown(at, name)
		}
		if p, is := err.(*api.Problem); is {
			p.Field = at
			return nil, p
		}
		if m.Version != "" {
			return nil, api.BadField(at, fmt.Sprintf("%s is a version of %s. Use the model's name instead.", strconv.Quote(api.Short(name)), m.Model), m.Model)
		}
		out = append(out, m.Model)
	}
	return slicesx.SortUnique(out), nil
}
