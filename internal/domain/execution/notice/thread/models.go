package thread

import (
	"fmt"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/domain/execution/internalmodel"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/slicesx"
	"andon/plan"
)

// A correction can cover several models, and one of them may be a secret. So a message names only the models that its
// readers use.

// Words that stand for names which the readers must not learn.
const (
	unnamedModel    = "a model"
	unnamedInternal = internalmodel.Unnamed
	unnamedVersion  = "[withheld]"
)

// allNames has the names that a restriction had before it was narrowed for some readers.
type allNames struct {
	models   []string
	versions []string
	instead  []string
	pin      string
}

// withAllNames undoes narrow. Stored digests are computed from its result, so that they depend only on the correction.
func (r *Restriction) withAllNames() *Restriction {
	if r.all == nil {
		return r
	}
	x := *r
	x.Scope.Models = r.all.models
	x.Scope.Versions = r.all.versions
	x.Instead = r.all.instead
	x.Params.Pin = r.all.pin
	x.all = nil
	return &x
}

// SetFallbacks records which models serve the requests that the restriction refuses.
func (r *Restriction) SetFallbacks(all []api.Instead) {
	r.Replaced = map[string][]string{}
	for _, x := range all {
		if x.By != "" {
			r.Instead = slicesx.AppendUnique(r.Instead, x.By)
			r.Replaced[x.By] = append(r.Replaced[x.By], x.Model)
		}
	}
}

// NamedModels returns the models that a message about the restriction names.
func (r *Restriction) NamedModels() []string {
	return slicesx.Filter(r.Scope.Models, func(name string) bool { return name != unnamedModel && name != unnamedInternal })
}

// HidesAllModels reports whether the readers may learn none of the restriction's models.
func (r *Restriction) HidesAllModels() bool {
	return len(r.Scope.Models) > 0 && len(r.NamedModels())+len(r.Scope.Versions) == 0
}

// DescribeNames identifies the names, counts and access that a message about the restrictions has. Readers can share a message only if
// it is the same for them.
func DescribeNames(all []*Restriction) string {
	lines := slicesx.Map(all, func(r *Restriction) string {
		return strings.Join(slices.Concat([]string{r.ID, r.Params.Pin, fmt.Sprint(r.counts, r.access, slicesx.Map(r.access, r.nameFallbacks))}, r.Scope.Models, r.Scope.Versions, r.Instead), "\x00")
	})
	return strings.Join(lines, "\n")
}

// Narrow returns restrictions with only the models and the counts that every reader may learn about, and with the
// readers' access to those models.
func (s *Situation) Narrow(all []*Restriction, told Told, readers ...Party) []*Restriction {
	outsiders := slicesx.Filter(readers, func(p Party) bool { return !s.ReadsAllModels(p.Audience) })
	if len(outsiders) == 0 {
		return all
	}
	org := findOnlyOrg(outsiders)
	customers := listCustomerOrgs(readers)
	mentionsHidden := !slices.ContainsFunc(outsiders, func(p Party) bool { return !readsWholeExtent(p.Audience) })
	return slicesx.Map(all, func(r *Restriction) *Restriction {
		r = r.withAllNames()
		each := slicesx.Map(outsiders, func(p Party) func(string) bool { return s.chooseNames(r, s.listUsed(r, &p, told)) })
		mayName := func(name string) bool {
			return !slices.ContainsFunc(each, func(mayName func(string) bool) bool { return !mayName(name) })
		}
		r = s.narrow(r, mayName, mentionsHidden)
		r.CountFor(org)
		r.customers = customers
		r.mayNameFallback = func(name string) bool { return mayName(name) || !s.Plan.IsInternal(name) }
		r.access = s.listAccess(r)
		if s.Forecaster != nil && r.access == nil {
			r.Returned = s.Forecaster.exceptUndrawn(r.Returned, customers)
		}
		return r
	})
}

// NarrowToNamed returns a restriction for an audience whose earlier messages have named some models.
func (s *Situation) NarrowToNamed(r *Restriction, audience string, named []string) *Restriction {
	if s.ReadsAllModels(audience) {
		return r
	}
	if readsWholeExtent(audience) {
		named = nil
	}
	r = r.withAllNames()
	return s.narrow(r, s.chooseNames(r, named), readsWholeExtent(audience))
}

// ReadsAllModels reports whether an audience may learn the name of every model. Staff may, unless the incident is
// need-to-know, because their messages go to team addresses that its list does not limit.
func (s *Situation) ReadsAllModels(audience string) bool {
	return audience == notice.Staff && !s.NeedToKnow
}

// readsWholeExtent reports whether an audience must not be misled about how much a restriction covers.
func readsWholeExtent(audience string) bool {
	return audience == notice.Staff || audience == notice.Authorities
}

// listUsed returns the models that a reader is known to use. Only the plan can say that they use an internal one,
// because anybody can send a request for a name that they have guessed.
func (s *Situation) listUsed(r *Restriction, p *Party, told Told) []string {
	if readsWholeExtent(p.Audience) {
		return nil
	}
	seen := slicesx.Filter(r.Scope.Models, func(model string) bool {
		return r.Uses != nil && slices.ContainsFunc(p.Orgs, func(org string) bool { return r.Uses(org, model) })
	})
	if h := told[[2]string{p.Contact, p.Thread}]; h != nil && IsCaller(p.Audience) {
		seen = append(seen, h.named...)
	}
	return slices.Concat(p.Models, s.listPlannedModels(p), slices.DeleteFunc(seen, s.Plan.IsInternal))
}

// findUsedModel returns the plan's model whose users also use a name, such as an alias or a version, or else the name
// itself. A distillation is a model of its own.
func (s *Situation) findUsedModel(name string) string {
	owner := s.Plan.FindOwner(name)
	isDistillation := func(d plan.Derivative) bool { return d.Name == name && d.Kind == "distillation" }
	if owner == nil || slices.ContainsFunc(owner.Derivatives, isDistillation) {
		return name
	}
	return owner.Name
}

// listPlannedModels returns the models that a reader depends on or hosts, according to the plan.
func (s *Situation) listPlannedModels(p *Party) (models []string) {
	if s.Plan == nil {
		return nil
	}
	for _, d := range s.Plan.Dependants {
		if slices.Contains(d.Contacts, p.Contact) || slicesx.Overlap(d.Orgs, p.Orgs) {
			models = append(models, d.Models...)
		}
	}
	isHostedByReader := func(name string) bool {
		surface := s.Plan.Surface(name)
		if surface == nil || surface.Route != plan.RoutePartner {
			return false
		}
		partner := s.Plan.Partner(surface.Partner)
		return partner != nil && slices.Contains(partner.Contacts, p.Contact)
	}
	for _, m := range s.Plan.Models {
		if slices.ContainsFunc(m.Surfaces, isHostedByReader) {
			models = append(models, m.Name)
		}
	}
	return models
}

// chooseNames returns whether a reader who uses some models may read the name of a model, a version or a fallback. If
// they use none of the restriction's models, as far as Andon knows, they read about all that are not internal.
func (s *Situation) chooseNames(r *Restriction, used []string) func(name string) bool {
	isUsed := func(name string) bool {
		return slices.Contains(used, name) || slices.Contains(used, s.findUsedModel(name))
	}
	usesSome := slices.ContainsFunc(r.Scope.Models, isUsed)
	return func(name string) bool {
		if isUsed(name) {
			return true
		}
		if usesSome && slices.Contains(r.Scope.Models, name) {
			return false
		}
		return !s.Plan.IsInternal(name)
	}
}

// narrow returns a copy of a restriction without the names that its readers must not learn. With mentionsHidden, it
// says that there are more models.
func (s *Situation) narrow(r *Restriction, mayName func(name string) bool, mentionsHidden bool) *Restriction {
	x := *r
	x.all = &allNames{models: r.Scope.Models, versions: r.Scope.Versions, instead: r.Instead, pin: r.Params.Pin}
	x.Scope.Models = slicesx.Filter(r.Scope.Models, mayName)
	isHidden := func(name string) bool {
		return !mayName(name) || !mayName(s.findModelOfVersion(name, r.Scope.Models))
	}
	x.Scope.Versions = slices.DeleteFunc(slices.Clone(r.Scope.Versions), isHidden)
	x.Instead = slices.DeleteFunc(slices.Clone(r.Instead), func(fallback string) bool {
		replaced := r.Replaced[fallback]
		isForOthers := len(replaced) > 0 && !slices.ContainsFunc(replaced, func(name string) bool { return !isHidden(name) })
		return isForOthers || !mayName(fallback)
	})
	if r.Params.Pin != "" && isHidden(r.Params.Pin) {
		x.Params.Pin = unnamedVersion
	}
	hidden := slices.DeleteFunc(slices.Concat(r.Scope.Models, r.Scope.Versions), mayName)
	isEmpty := len(x.Scope.Models)+len(x.Scope.Versions) == 0 // An empty scope would read as "all models".
	switch {
	case len(hidden) == 0 || !isEmpty && !mentionsHidden:
	case slices.ContainsFunc(hidden, s.Plan.IsInternal):
		x.Scope.Models = append(x.Scope.Models, unnamedInternal)
	default:
		x.Scope.Models = append(x.Scope.Models, unnamedModel)
	}
	return &x
}

// findModelOfVersion returns which of some models a version or a derivative belongs to, or else the name itself.
// Without a plan that says so, it is the longest model's name that the version starts with.
func (s *Situation) findModelOfVersion(name string, models []string) string {
	if owner := s.Plan.FindOwner(name); owner != nil && !slices.Contains(models, name) {
		return owner.Name
	}
	longest := ""
	for _, model := range models {
		if strings.HasPrefix(name, model) && len(model) > len(longest) {
			longest = model
		}
	}
	if longest == "" {
		return name
	}
	return longest
}

// isOfUnusedInternalModels reports whether a restriction covers only internal models, and the plan does not say that a
// party uses one of them.
func (s *Situation) isOfUnusedInternalModels(r *Restriction, p *Party) bool {
	isOffered := func(model string) bool { return !s.Plan.IsInternal(model) }
	if len(r.Scope.Models) == 0 || slices.ContainsFunc(r.Scope.Models, isOffered) {
		return false
	}
	return !slices.ContainsFunc(r.Scope.Models, s.chooseNames(r, s.listUsed(r, p, nil)))
}
