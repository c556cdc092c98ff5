package thread

import (
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/plan"
)

// Situation is what there is to tell about an incident, or about corrections without one.
type Situation struct {
	Thread       string
	Incident     string // "": there is none
	Restrictions []*Restriction
	Plan         *plan.Plan // nil: none is in force
	Staff        []string   // contacts of those who are on call, command or own a model

	// OtherStops are the active stops of other threads. No message promises access that they withhold.
	OtherStops []*correction.Correction

	Customers []Party         // the contacts of customers outside the plan
	Addressed bool            // an operator has sent a notice to an email address that is no contact
	Removed   map[string]bool // contacts that were deleted or erased, and get no updates

	// Withholds reports whether another correction keeps a fallback from an org, or with "" from all. It may be nil.
	Withholds func(cor *correction.Correction, org, fallback string) bool

	// WithholdsVersion does the same for the version that a pin requires. It may be nil.
	WithholdsVersion func(pin *correction.Correction, org string) bool

	Forecaster    *Forecaster       // nil: every restriction gets its own sentences
	FixedVersions map[string]string // by model: the version on which an eval has passed
	HidesTests    bool              // an eval has a need-to-know list of its own, so customers read nothing of its results
	HidesVersions bool              // another incident stops versions, so messages name no stopped version

	Exercise     bool
	Closed       bool
	NeedToKnow   bool // the incident has a need-to-know list
	Confidential bool // no message leaves the organisation without an operator, except the last
	AutoRelease  bool // a playbook releases the messages to customers
	Quiet        bool // no first message is due; those that an operator sends still get their last
}

// Restriction is a correction of a situation.
type Restriction struct {
	correction.Correction
	Changed time.Time
	Ended   bool
	With    string // the stop in whose place it gives dependants their fallback
	Foreign bool   // it has moved to another incident, and concerns only those who were told of it
	Covered bool   // the stops that dependants got with it cover all that it excepts
	Kept    bool   // it keeps models stopped after a restoration, and concerns only customers who wait for them
	Instead []string

	Replaced map[string][]string // for each fallback in Instead, the models whose requests it serves

	// Unapplied means that no gateway applies it, so that only those who were told of it before hear of it again.
	Unapplied bool

	TakenOut int      // how many values have left the users of its scope
	Listed   []string // the dimensions of the lists in its scope, such as "users"
	OneOrg   bool     // the API keys in its scope all belong to one org

	ListedUsers int // how many users its only list has; 0: that is not known

	// These hold the counts of all customers. Sentences use only the part that CountFor has put in counts.
	UsersByOrg map[string]int64  // whose users its only list has; nil: that is not known
	Undoes     *incident.Finding // the change that it rolls back, or nil
	counts     ownCounts

	Withdrawn bool     // a restoration has taken back access that it had given
	KeptAs    []string // the active stops that its restoration has left behind
	Announce  []string // what its lift, or its restoration, says has changed

	Reaches func(org string) bool // whether it can affect the org
	Seen    func(org string) bool // whether it affects recorded or running calls of the org; nil: not known yet
	Hit     func(org string) bool // whether it has refused, ended or changed a call of the org; nil: not known yet
	Links   func(org string) bool // whether a link can lead it to an org outside its scope; nil: never

	Uses func(org, model string) bool // whether the org has recorded calls to a model in its scope; nil: not known yet

	AppliedTo func(org string) *effect.Applied // when it applied to an org, or with "" to any caller

	mayResume       bool // a stage has ended it for the readers of a last message, and can still close
	continues       bool // a stop of another thread still refuses the readers who hear of its end
	versionWithheld bool // it is a pin, and other corrections keep the readers of a message from its version

	customers       []string               // the organizations of the readers; nil: not all readers are known customers
	access          []notice.Access        // theirs, to each of its models; nil: it has its own sentences
	mayNameFallback func(name string) bool // whether they may read a fallback's name
	parts           []*Restriction         // those that mergeByModel has made it from

	all *allNames // nil: it was not narrowed to the models of some readers

	readers *effect.Applied // when it applied to the readers of a last message; nil: it is described for all callers
	orgs    []string        // of the readers of a message, while it is lifted in stages; none: it is described for all callers
}

// back says how far access has been given back to the readers of a message.
func (r *Restriction) back() correction.Back { return r.BackTo(r.orgs...) }

// widestStage returns the number of the last open stage that may give something back to the readers; 0 if none does.
func (r *Restriction) widestStage() (n int) {
	for n = len(r.Returned); n > 0; n-- {
		if r.Keeping(func(cl *correction.Clause) bool { return cl == &r.Returned[n-1] }).BackTo(r.orgs...) != correction.BackToNone {
			break
		}
	}
	return n
}

// Partial reports whether the restriction affects only some calls of the orgs that it reaches.
func (r *Restriction) Partial() bool {
	const wholeKeys = correction.DimModels | correction.DimVersions | correction.DimOrgs | correction.DimKeys
	return r.Action() != correction.ActionAllowOnly && !r.Scope.HasOnly(wholeKeys)
}

// names reports whether the restriction is aimed at the orgs that it reaches.
func (r *Restriction) names() bool {
	return r.Action() != correction.ActionAllowOnly && len(r.Scope.Orgs)+len(r.Scope.Keys) > 0
}

// NeedsRecord reports whether only recorded calls can tell which contacts a restriction affects.
func (s *Situation) NeedsRecord(r *Restriction) bool {
	if r.Ended || r.Foreign {
		return false
	}
	if (len(s.Customers) > 0 || s.Addressed) && (r.Links != nil || !r.names()) {
		return true
	}
	if s.Plan == nil {
		return false
	}
	if r.Links != nil || slices.ContainsFunc(s.Plan.Dependants, func(d plan.Dependant) bool {
		return s.ofOtherModels(r, d.Models) && slices.ContainsFunc(d.Orgs, r.Reaches)
	}) {
		return true
	}
	if r.names() {
		return false
	}
	return r.Partial() && len(s.Plan.Dependants) > 0 || slices.ContainsFunc(s.Plan.Contacts, func(c plan.Contact) bool { return len(c.Orgs) > 0 })
}

// hits returns the restrictions in force that affect a party. told are those that it has heard of.
func (s *Situation) hits(p *Party, told []string) (out []*Restriction) {
	for _, r := range s.Restrictions {
		known := slices.Contains(told, r.ID)
		if !r.Ended && (known || !r.Foreign && !r.Unapplied) && s.affects(r, p, known, len(told) > 0) {
			out = append(out, r)
		}
	}
	all := slices.Clone(out)
	return slices.DeleteFunc(out, func(r *Restriction) bool { // a dependant hears of its own fallback instead
		return slices.ContainsFunc(all, func(own *Restriction) bool { return own.With == r.ID && s.coversUsedModels(own, r, p) })
	})
}

// coversUsedModels reports whether a dependent system's own stop has every model of the main stop that it uses.
func (s *Situation) coversUsedModels(own, main *Restriction, p *Party) bool {
	if len(main.Scope.Models) == 0 {
		return len(own.Scope.Models) == 0
	}
	used := s.listUsed(main, p, nil)
	return !slices.ContainsFunc(main.Scope.Models, func(model string) bool {
		return slices.Contains(used, model) && !slices.Contains(own.Scope.Models, model)
	})
}

// ListAffecting returns the active restrictions that affect a party, or none if a stage has restored all its access.
// told only shows which models the party uses.
func (s *Situation) ListAffecting(p Party, told Told) []*Restriction {
	hits := s.hits(&p, nil)
	if slices.ContainsFunc(hits, (*Restriction).hasStages) && areSuspended(s.Narrow(hits, told, p)) {
		return nil
	}
	return hits
}

// awaitsGateway reports whether a restriction will affect a party once a gateway applies it.
func (s *Situation) awaitsGateway(p *Party, inThread bool) bool {
	return slices.ContainsFunc(s.Restrictions, func(r *Restriction) bool {
		return r.Unapplied && !r.Ended && !r.Foreign && s.affects(r, p, false, inThread)
	})
}

func (s *Situation) affects(r *Restriction, p *Party, known, inThread bool) bool {
	if r.Kept && (len(p.Orgs) == 0 || !inThread) {
		return false
	}
	if len(p.Orgs) == 0 {
		return r.With == ""
	}
	if !known && !r.names() && s.isOfUnusedInternalModels(r, p) {
		return false // even if it has refused the party, which may have guessed the name
	}
	if (known || r.Hit != nil) && slices.ContainsFunc(p.Orgs, func(org string) bool {
		return (known || r.Hit(org)) && (r.Reaches(org) || r.Links != nil && r.Links(org))
	}) {
		return true // whichever models the plan lists for it
	}
	if s.ofOtherModels(r, p.Models) && !s.stopsRecordedUse(r, p) || s.exempts(r, p) {
		return false
	}
	user := len(p.Models) > 0 || inThread // the plan or an earlier message says that it uses the model
	return slices.ContainsFunc(p.Orgs, func(org string) bool {
		return r.Reaches(org) && (r.names() || user && !r.Partial() || r.Seen != nil && r.Seen(org))
	})
}

// ofOtherModels reports whether a restriction is of none of the models that the plan lists for a dependant.
func (s *Situation) ofOtherModels(r *Restriction, models []string) bool {
	return len(models) > 0 && len(r.Scope.Models) > 0 && !slices.ContainsFunc(r.Scope.Models, func(name string) bool {
		return slices.Contains(models, name) || slices.Contains(models, s.findUsedModel(name))
	})
}

// stopsRecordedUse reports whether a restriction stops a released model to which a party has sent requests.
func (s *Situation) stopsRecordedUse(r *Restriction, p *Party) bool {
	if r.Level() < 2 || r.Uses == nil {
		return false
	}
	return slices.ContainsFunc(r.Scope.Models, func(model string) bool {
		return !s.Plan.IsInternal(model) && slices.ContainsFunc(p.Orgs, func(org string) bool { return r.Uses(org, model) })
	})
}

// parties returns the contacts that are told without an operator naming them, if a restriction affects them.
func (s *Situation) parties() []Party {
	out := s.listPlannedParties()
	for _, p := range s.Customers {
		p.Thread = s.Thread
		out = append(out, p)
	}
	return out
}

func (s *Situation) listPlannedParties() (out []Party) {
	if s.Plan == nil {
		return nil
	}
	audiences, at := s.Plan.Audiences(), map[string]int{}
	add := func(p Party) {
		i, known := at[p.Contact]
		switch p.Thread, p.Follows = s.Thread, true; {
		case notice.Outside(audiences[p.Contact]):
		case !known:
			at[p.Contact], out = len(out), append(out, p)
		case out[i].Audience != notice.Staff:
			q := &out[i]
			if q.Orgs = slicesx.Union(q.Orgs, p.Orgs); len(p.Models) > 0 {
				q.Models = slicesx.Union(q.Models, p.Models)
			}
			if p.Audience == notice.Dependants {
				q.Audience = p.Audience
			}
		}
	}
	for _, name := range s.Staff {
		add(Party{Contact: name, Audience: notice.Staff})
	}
	for _, d := range s.Plan.Dependants {
		audience := notice.Customers
		if d.Notice > 0 || d.HoldDown {
			audience = notice.Dependants
		}
		for _, name := range d.Contacts {
			add(Party{Contact: name, Audience: audience, Orgs: d.Orgs, Models: d.Models})
		}
	}
	for _, c := range s.Plan.Contacts {
		if len(c.Orgs) > 0 {
			add(Party{Contact: c.Name, Audience: notice.Customers, Orgs: c.Orgs})
		}
	}
	return out
}

// Affected returns the contacts of an audience that a restriction in force affects.
func (s *Situation) Affected(audience string) []Party {
	return slices.DeleteFunc(s.parties(), func(p Party) bool {
		return p.Audience != audience || audience != notice.Staff && len(s.hits(&p, nil)) == 0
	})
}

// Concerning returns the restrictions in force that affect any of the parties; if there is none,
// those that have ended.
func (s *Situation) Concerning(parties []Party) (out []*Restriction) {
	hit := map[*Restriction]bool{}
	for i := range parties {
		for _, r := range s.hits(&parties[i], nil) {
			hit[r] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(s.Restrictions), func(r *Restriction) bool {
		return !hit[r] && (len(hit) > 0 || !r.Ended || r.Foreign || r.Kept || r.Unapplied || r.With != "")
	})
}

// About returns the restrictions that an operator's notice describes to one party: the active ones, or else those
// that have ended. orgs are the party's organizations. A customer reads nothing about other customers.
func (s *Situation) About(p Party, orgs []string) []*Restriction {
	if !IsCaller(p.Audience) {
		return s.Concerning([]Party{p})
	}
	if len(p.Orgs) > 0 {
		if hits := s.hits(&p, nil); len(hits) > 0 {
			return hits
		}
	}
	mayRead := func(r *Restriction) bool {
		return r.concerns(orgs) && (len(orgs) == 0 || !s.exempts(r, &Party{Orgs: orgs}))
	}
	if active := slicesx.Filter(s.hits(&Party{}, nil), mayRead); len(active) > 0 {
		return active
	}
	return slicesx.Filter(s.Restrictions, func(r *Restriction) bool {
		return r.Ended && !r.Foreign && !r.Kept && !r.Unapplied && r.With == "" && mayRead(r)
	})
}

// selectsCallers reports whether a restriction is about certain callers, so that others must not hear of it.
func (r *Restriction) selectsCallers() bool {
	return r.Action() != correction.ActionAllowOnly && (r.Scope.NamesCallers() || len(r.Scope.Sessions) > 0)
}

// concerns reports whether a customer with these orgs may hear of a restriction. Without orgs, the customer is unknown.
func (r *Restriction) concerns(orgs []string) bool {
	if len(orgs) == 0 {
		return !r.selectsCallers()
	}
	return slices.ContainsFunc(orgs, func(org string) bool {
		switch {
		case r.Hit != nil && r.Hit(org):
			return true
		case !r.Reaches(org):
			return false
		case r.names() || !r.selectsCallers() || r.SessionOrgs() != nil:
			return true
		case r.Seen == nil:
			return !r.Ended
		}
		return r.Seen(org)
	})
}

// isAboutOthers reports whether a restriction names callers, and has never applied to the reader's orgs.
func (r *Restriction) isAboutOthers(reader Party) bool {
	if len(reader.Orgs) == 0 || !r.names() || r.Links != nil {
		return false
	}
	return !slices.ContainsFunc(reader.Orgs, func(org string) bool { return r.Reaches(org) || len(r.AppliedTo(org).Periods) > 0 })
}
