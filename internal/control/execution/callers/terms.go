package callers

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/preparation/contract"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/order"
	"andon/plan"
)

func (c *Service) policyRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListDependants, c.listDependants),
		core.Handle(ops.GetCorrectionPolicy, c.getCorrectionPolicy),
		core.HandleBody(ops.AcceptTerms, c.acceptTerms),
		core.Handle(ops.ListCustomerTerms, c.listCustomerTerms),
		core.Handle(ops.GetCustomerTerms, c.getCustomerTerms),
	}
}

// findOwnStop returns the ID of the stop for a dependent system's organizations, or "" if none of the stops is.
func findOwnStop(s *state.State, stops, orgs []string) string {
	for _, id := range stops {
		if r := s.Correction(id); r != nil && slices.Contains(r.Scope.Orgs, orgs[0]) {
			return id
		}
	}
	return ""
}

// HoldWarnings describes what happens to dependent systems on the hold-down list. by has
// the ids of the stops that give them their fallback, once they exist; unheld means that
// they get none. Call it only inside View. It lets commands run between the forecasts.
func HoldWarnings(c *core.Core, names *registry.ModelNames, s *state.State, cor *correction.Correction, by []string, unheld bool, now time.Time) []api.Warning {
	var out []api.Warning
	for _, h := range preview.ForecastHoldDown(names.Catalog, s, cor) {
		c.YieldReadLock()
		own := findOwnStop(s, by, h.Orgs)
		refused := preview.HeldButRefused(names.Catalog, s, cor, &h, now)
		text := fmt.Sprintf("The dependent system %s (%s) switches to the fallback model %s first", h.Name, h.Criticality, h.Model)
		switch {
		case unheld:
			text = fmt.Sprintf("The dependent system %s (%s) is not switched to its fallback model first, because that step was overridden", h.Name, h.Criticality)
		case h.Why != "":
			text = fmt.Sprintf("The dependent system %s (%s) relies on this model and gets no fallback: %s", h.Name, h.Criticality, h.Why)
		case own != "" && refused == "" && preview.AreAlreadyStopped(names.Catalog, s, cor, h.Orgs, now):
			continue
		case own != "":
			text += " (correction " + own + ")"
		}
		if !unheld {
			text += refused
		}
		text = strings.TrimSuffix(text, ".") + "."
		if len(h.Contacts) > 0 {
			text += " Contact: " + strings.Join(h.Contacts, ", ") + "."
		}
		out = append(out, api.Warning{Code: "hold_down", Field: "fallback", Detail: text, Dependant: h.Name})
	}
	return out
}

// SplitForFallbackFirst splits a stop. Dependent systems on the hold-down list get stops of their
// own with their fallback, which are applied first; the rest of the stop excepts them. No
// caller is restricted less than by the original stop at any time.
func SplitForFallbackFirst(s *state.State, cor correction.Correction) (rest correction.Correction, first []correction.Correction) {
	rest = cor
	var orgs []string
	for _, h := range preview.HoldDown(s, &cor) {
		if h.Model == "" || slices.ContainsFunc(h.Orgs, func(o string) bool { return slices.Contains(orgs, o) }) {
			continue
		}
		one := preview.NarrowToDependent(s, cor, &h)
		one.Reason = cor.Reason + " (dependent system " + h.Name + " switches to its fallback first)"
		if len(one.Reason) > api.MaxReason {
			one.Reason = cor.Reason
		}
		first = append(first, one)
		orgs = append(orgs, h.Orgs...)
	}
	if len(first) == 0 || cor.Level() == 4 { // L4 has no exceptions: the fallback of a stop that names organizations wins
		return rest, first
	}
	except := correction.Scope{}
	if cor.Except != nil {
		except.Orgs = slices.Clone(cor.Except.Orgs)
	}
	except.Orgs = append(except.Orgs, orgs...)
	except.Orgs = slicesx.SortUnique(except.Orgs)
	rest.Except = &except
	return rest, first
}

// CreatedIn counts the corrections that drafts create.
func CreatedIn(drafts []core.Draft) (n int) {
	return slicesx.Count(drafts, func(d core.Draft) bool { return d.Kind == entry.TypeCreated })
}

// CorrectionID returns the id of a new correction if before others are created first.
func CorrectionID(s *state.State, before int) string {
	return "c-" + strconv.Itoa(s.NCorrections+1+before)
}

// HeldFit reports whether the separate stops for dependent systems are valid. If one is
// not, the stop is not split.
func (c *Service) HeldFit(held []correction.Correction, now time.Time) bool {
	for _, one := range held {
		one.ID, one.AppliedAt = "", time.Time{}
		if _, err := c.preview.Check(one, now); err != nil {
			c.Log.Warn("cannot switch a dependent system to its fallback model before the stop", "orgs", one.Scope.Orgs, "error", err)
			return false
		}
	}
	return len(held) > 0
}

// listDependants lists the dependent systems and the corrections that affect them now.
func (c *Service) listDependants(cl *core.Call) (api.DependantList, error) {
	list := api.DependantList{Dependants: []api.PlannedDependant{}}
	list.Dependants = append(list.Dependants, c.dependants()...)
	contacts := c.Contacts(cl.R.Context(), cl.Op)
	for i := range list.Dependants {
		list.Dependants[i].Reach = contacts.Reach(list.Dependants[i].Contacts...)
	}
	return list, nil
}

func (c *Service) dependants() (out []api.PlannedDependant) {
	names := c.registry.ModelNames()
	return core.Read(c.Core, func(s *state.State) (out []api.PlannedDependant) {
		now := c.EarliestNow()
		p := core.Planned(s)
		if p == nil {
			return nil
		}
		for i := range p.Dependants {
			d := &p.Dependants[i]
			v := api.PlannedDependant{Name: d.Name, Orgs: d.Orgs, Models: d.Models, Criticality: d.Criticality, HoldDown: d.HoldDown, Notice: d.Notice,
				Contacts: d.Contacts, ReceiverTested: d.ReceiverTestedAt, ReceiverVerifiedAt: s.Notices.ReceivedAt(d.Contacts...), Corrections: []string{}}
			if f := p.Fallback(d.Fallback); f != nil {
				v.Fallback = f.Model
			}
			for _, org := range slicesx.Union(d.Orgs) {
				v.Keys += s.KeyIndex.CountUnrevoked(state.KeyOrg, org)
			}
			for _, r := range s.Unended {
				if !r.Status(now).EnforcedOrSuspended() || len(v.Corrections) == maxCorrectionsShown {
					continue
				}
				touches := len(r.Scope.Models) == 0
				for _, m := range r.WidenScope().Models {
					if known := p.Model(m); known != nil && slices.Contains(d.Models, known.Name) {
						touches = true
					}
				}
				if orgs := slices.DeleteFunc(slices.Clone(d.Orgs), func(org string) bool { return !touches || !reaches(s, &r.Correction, org) }); len(orgs) > 0 {
					addReaching(&v, &r.Correction, r.BackTo(orgs...))
				}
			}
			if v.OnFallback {
				addOnFallback(&v, names, s, now)
			}
			out = append(out, v)
		}
		return out
	})
}

// reaches reports whether a correction reaches callers of an org: by its scope, or because the org or
// one of its keys is linked to the subjects of a block.
func reaches(s *state.State, cor *correction.Correction, org string) bool {
	if effect.AffectsOrg(cor, org, s.OrgOfKey) {
		return true
	}
	if len(cor.Links) == 0 || !effect.CanFollowToOrg(cor, org) {
		return false
	}
	linked := state.KeyFilter{state.KeyOrg: {org}, state.KeyAttribute: cor.Links}
	return slices.Contains(cor.Links, "org="+org) || s.KeyIndex.Any(linked, func(k *state.KeyRecord) bool { return k.RevokedAt.IsZero() })
}

// addOnFallback adds the corrections that refuse a dependent system's requests to its fallback. The system is
// not on its fallback if its requests get there and are refused, or are refused on the way.
func addOnFallback(v *api.PlannedDependant, names *registry.ModelNames, s *state.State, now time.Time) {
	models := names.Catalog
	snapshot := preview.Snapshot(models, s, now)
	toFallback := models.Requests(correction.Scope{Orgs: v.Orgs, Models: []string{v.Fallback}})
	for _, a := range snapshot.Active {
		refused := toFallback.RefusedBy(a.Correction)
		if a.Level() != 1 && refused != effect.None && !slices.Contains(v.Corrections, a.ID) && len(v.Corrections) < maxCorrectionsShown {
			v.Corrections = append(v.Corrections, a.ID)
		}
		v.OnFallback = v.OnFallback && refused != effect.All
	}
	if v.OnFallback && models[v.Fallback] != nil {
		asked := models.Requests(correction.Scope{Orgs: v.Orgs, Models: v.Models})
		v.OnFallback = slices.Contains(snapshot.Forecast(asked, nil).Total().ServedBy, v.Fallback)
	}
}

// addReaching adds a correction in force whose scope has a dependent system.
func addReaching(v *api.PlannedDependant, cor *correction.Correction, back correction.Back) {
	if back != correction.BackToAll {
		v.Corrections = append(v.Corrections, cor.ID)
	}
	switch back {
	case correction.BackToAll, correction.BackCapped:
		v.Returned = append(v.Returned, cor.ID)
		return
	case correction.BackToSome:
		v.PartlyReturned = append(v.PartlyReturned, cor.ID)
	}
	v.OnFallback = v.OnFallback || cor.Level() >= 2 && v.Fallback != "" && cor.Fallback == v.Fallback
}

const maxCorrectionsShown = 50

// policyKinds returns the kinds of corrections, with one item for each level of a stop.
func policyKinds() []api.PolicyKind {
	var out []api.PolicyKind
	for _, k := range correction.Catalogue() {
		summary := k.Summary
		if k.Kind == correction.Capability {
			summary += ". A filter that blocks content refuses with status 403 instead of 422"
		}
		if k.Kind != correction.Stop {
			out = append(out, api.PolicyKind{Kind: string(k.Kind), Summary: summary, Status: k.Status, Reversible: k.Reversible})
			continue
		}
		for _, l := range k.Levels {
			c := correction.Correction{Kind: k.Kind, Params: correction.Params{Level: l.Name}}
			out = append(out, api.PolicyKind{Kind: string(k.Kind), Level: l.Name, Summary: l.Summary, Status: c.Status(), Reversible: l.Reversible})
		}
	}
	return out
}

// Policy returns the public part of the correction policy.
func (c *Service) Policy() api.CorrectionPolicy {
	v := api.CorrectionPolicy{Kinds: policyKinds(), GoodFaith: "Nobody is penalized for raising a concern in good faith. To raise one, send " + ops.RaiseConcern.Spec.Pattern() + ".",
		Refusal: api.PolicyRefusal{Code: "andon_correction", Fields: []string{"correction_id", "kind", "scope", "reason", "review_by", "fallback", "notice_url", "appeal_url"},
			Stream: "An interrupted stream always ends with an error event in the provider's format, never with only a closed connection."},
		Headers: []string{"andon-revision", "andon-request-id", "andon-fallback-from", "andon-model", "andon-corrections"}}
	return core.Read(c.Core, func(s *state.State) api.CorrectionPolicy {
		if p := core.Planned(s); p != nil {
			v.Org, v.Version, v.ReviewBy = p.Org, s.Plan.Version(), p.ReviewBy
		}
		return v
	})
}

// getCorrectionPolicy answers anyone. With a caller's key, the answer includes what applies to that
// caller.
func (c *Service) getCorrectionPolicy(cl *core.Call) (api.CorrectionPolicy, error) {
	authorization := cl.R.Header.Get("Authorization")
	if authorization == "" {
		return c.describeTerms("")
	}
	key, ok := c.findCallerKey(authorization)
	if !ok {
		return api.CorrectionPolicy{}, api.NewProblem("unknown_caller",
			"The bearer token is not a valid API key. Send a caller's API key, or omit the token to get only the public terms.")
	}
	return c.describeTerms(key.Org)
}

// describeTerms returns the terms of an organization, or the standard terms if org is "".
func (c *Service) describeTerms(org string) (api.CorrectionPolicy, error) {
	v := c.Policy()
	c.View(func(s *state.State) {
		p := core.Planned(s)
		v.TermsVersion = p.TermsVersion(org)
		if p != nil {
			v.Org = p.Org // The plan may have changed since Policy read it.
		}
		if org != "" {
			v.Yours = c.yours(p, org)
			v.Yours.Accepted = findAcceptance(s, org)
		}
	})
	var err error
	if v.TermsVersion != "" {
		v.Draft, err = contract.Write(&v, c.AppealURL())
	}
	return v, err
}

// findCallerKey returns the valid API key that an Authorization header has. The caller holds no lock.
func (c *Service) findCallerKey(authorization string) (order.Key, bool) {
	scheme, secret, _ := strings.Cut(authorization, " ")
	sum := sha256.Sum256([]byte(strings.TrimSpace(secret)))
	hash := hex.EncodeToString(sum[:])
	return core.ReadPair(c.Core, func(s *state.State) (order.Key, bool) {
		k := s.KeyHashes[hash]
		if !strings.EqualFold(scheme, "Bearer") || k == nil {
			return order.Key{}, false
		}
		return k.Key, k.AcceptsSecret(hash, c.Cfg.Now())
	})
}

// yours returns what the plan says about an org.
func (c *Service) yours(p *plan.Plan, org string) *api.PolicyYours {
	y := &api.PolicyYours{Org: org, Kinds: []api.PolicyKind{}, Dependants: []api.PolicyDependant{}}
	t := p.TermsOf(org)
	if t != nil {
		y.Terms, y.Source = t.Name, t.Source
		for _, k := range policyKinds() {
			clause := t.Says(correction.Kind(k.Kind), k.Level)
			k.Word, k.Notice, k.Section = clause.Word, clause.Notice, clause.Section
			y.Kinds = append(y.Kinds, k)
		}
	}
	for _, d := range p.DependantsOf(nil, []string{org}) {
		one := api.PolicyDependant{Name: d.Name, Models: d.Models, HoldDown: d.HoldDown, Notice: d.Notice}
		if f := p.Fallback(d.Fallback); f != nil {
			one.Fallback, one.Differs = f.Model, f.Differences
		}
		y.Dependants = append(y.Dependants, one)
	}
	return y
}
