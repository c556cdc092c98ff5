package registry

import (
	"fmt"
	"slices"
	"strconv"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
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

// FindServedModel returns the model that callers get for a name. ok is false if no gateway serves that name.
func (n *ModelNames) FindServedModel(name string) (m effect.Model, ok bool) {
	meant, ok, _ := n.Find(name) // If gateways differ, the name is judged as a model of its own.
	if !ok {
		return m, false
	}
	m = n.Catalog.Model(meant.Model)
	if meant.Version != "" && meant.Version != correction.Latest(meant.Model) {
		m = m.AtVersion(meant.Version)
	}
	lacksBase := func(reported *order.ModelNames) bool { return reported.Base == "" }
	if m.Tuned && slices.ContainsFunc(n.reported[m.Name], lacksBase) { // One gateway without the link is enough to serve it.
		m.Base = m.Name
	}
	return m, true
}

// FindBase returns the model whose corrections apply to a served name on every gateway, or "" if no gateway serves it.
func (n *ModelNames) FindBase(name string) string {
	m, _ := n.FindServedModel(name)
	return m.Base
}

// FindEntry returns the model that a name or an alias in a field refers to. Its error does not suggest the unfit models.
func (n *ModelNames) FindEntry(field, name string, unfit []string) (string, error) {
	found, isKnown, err := n.find(name)
	switch {
	case err != nil:
		return "", err
	case !isKnown:
		return "", n.reportUnknown(field, name, unfit, nil)
	case found.Version != "":
		return "", api.BadField(field, words.QuoteInput(name)+" is a version of "+found.Model+". Use the model's name.", found.Model)
	}
	return found.Model, nil
}
