package incident

import (
	"slices"
	"strings"

	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// dimensions returns the lists of a subject that become a proposed scope, the narrowest first.
func (s *Subject) dimensions() [4]*[]string {
	return [...]*[]string{&s.Keys, &s.Users, &s.Orgs, &s.Models}
}

// Positions in dimensions.
const (
	byUsers   = 1
	byModels  = 3
	byNothing = 4
)

// narrowest returns the position of the first dimension that the subject has.
func (s *Subject) narrowest() int {
	for i, l := range s.dimensions() {
		if len(*l) > 0 {
			return i
		}
	}
	return byNothing
}

// Common returns the narrowest single scope that covers each subject. A call has to match all dimensions of a
// scope, so it has only those that every subject has. It is empty if there is none.
func Common(subjects []Subject) (out Subject) {
	for i, to := range out.dimensions() {
		for j := range subjects {
			values := *subjects[j].dimensions()[i]
			if len(values) == 0 {
				*to = nil
				break
			}
			*to = slicesx.AppendUnique(*to, values...)
		}
	}
	return out
}

// JoinByOrg is Common, except that users of different organizations get separate scopes. One scope would also cover
// each user's namesakes in the other organizations.
func JoinByOrg(subjects []Subject) (out []Subject) {
	var orgs []string
	byOrg := map[string][]Subject{}
	for _, s := range subjects {
		org := ""
		if len(s.Users) > 0 {
			org = strings.Join(s.Orgs, "\x00")
		}
		orgs = slicesx.AppendUnique(orgs, org)
		byOrg[org] = append(byOrg[org], s)
	}
	if len(Common(subjects).Users) == 0 {
		return []Subject{Common(subjects)}
	}
	for _, org := range orgs {
		out = append(out, Common(byOrg[org]))
	}
	return out
}

// Scopes returns the keys, users, orgs and models of subjects as scopes that together cover each of them, the
// narrowest first. There are several if one scope would have to drop the callers that a subject names.
func Scopes(subjects []Subject) (out []Subject) {
	var groups [byNothing + 1][]Subject
	for _, s := range subjects {
		groups[s.narrowest()] = append(groups[s.narrowest()], s)
	}
	if both := slices.Concat(groups[:byUsers+1]...); len(groups[byUsers]) > 0 && len(Common(both).Users) > 0 {
		groups[0], groups[byUsers] = nil, both // those with a key name a user, too
	}
	for _, g := range groups[:byNothing] {
		if len(g) > 0 {
			out = append(out, JoinByOrg(g)...)
		}
	}
	return out
}

// ListSuspects returns an incident's models, and its callers without those whom only signals about harm have named.
func (b *Book) ListSuspects(in *Incident) Subject {
	var accused, harmed Subject
	for _, part := range b.family(in) {
		for _, id := range part.Cases {
			for _, signal := range paged.Get(&b.cases, id).Signals {
				x := paged.Get(&b.signals, signal)
				if x.Evidence().AccusesCallers() {
					accused.Add(x.Subject)
				} else {
					harmed.Add(Subject{Keys: x.Subject.Keys, Users: x.Subject.Users, Orgs: x.Subject.Orgs})
				}
			}
		}
	}
	victims := harmed.filter(&accused, false)
	suspects := in.Subject.filter(&victims, false)
	if len(suspects.Users) > 0 { // Without its organization, a user's name would reach namesakes.
		suspects.Orgs = in.Subject.Orgs
	}
	return suspects
}

// Scopes returns scopes that together cover an incident's suspects and models: the subject of each signal, as far as
// the incident still names it, and what only operators have named.
func (b *Book) Scopes(in *Incident) []Subject {
	suspects := b.ListSuspects(in)
	var all []Subject
	var told Subject
	for _, part := range b.family(in) {
		for _, id := range part.Cases {
			for _, signal := range paged.Get(&b.cases, id).Signals {
				of := &paged.Get(&b.signals, signal).Subject
				if s := of.filter(&suspects, true); s.narrowest() == of.narrowest() {
					all = append(all, s)
					told.Add(s)
				}
			}
		}
	}
	rest := suspects.filter(&told, false)
	if rest.narrowest() < byModels || told.narrowest() >= byModels { // else its models say where the callers were seen
		all = append(all, rest)
	}
	return Scopes(all)
}

// FindAdded returns the callers, sessions and models of an incident that no signal has named.
func (b *Book) FindAdded(in *Incident) Subject {
	var told Subject
	for _, part := range b.family(in) {
		for _, id := range part.Cases {
			for _, signal := range paged.Get(&b.cases, id).Signals {
				told.Add(paged.Get(&b.signals, signal).Subject)
			}
		}
	}
	added := in.Subject.filter(&told, false)
	added.Sessions = slicesx.Filter(in.Subject.Sessions, func(id string) bool { return !slices.Contains(told.Sessions, id) })
	return added
}

// filter returns the keys, users, orgs and models of s that o has, or that it lacks.
func (s *Subject) filter(o *Subject, has bool) (out Subject) {
	for i, to := range out.dimensions() {
		for _, v := range *s.dimensions()[i] {
			if slices.Contains(*o.dimensions()[i], v) == has {
				*to = append(*to, v)
			}
		}
	}
	return out
}

// Conditions returns a scope's keys, users, orgs and models as commands take them: key=k-5.
func (s *Subject) Conditions() []string {
	return s.addConditions(words.ApplyCorrection.New()).ListWords()
}

// addConditions returns an action with all conditions of a scope.
func (s *Subject) addConditions(action *words.Action) *words.Action {
	return action.Conditions("key", s.Keys...).Conditions("user", s.Users...).Conditions("org", s.Orgs...).Conditions("model", s.Models...)
}

// BlockArgs returns the conditions that block the users of a scope, or else its keys; nil if it has neither.
func (s *Subject) BlockArgs() []string {
	return s.AddCallers(words.ApplyCorrection.New()).ListWords()
}

// AddCallers returns an action with the conditions for the users of a scope, or else for its keys. Other users may
// share the key of a named user.
func (s *Subject) AddCallers(action *words.Action) *words.Action {
	if len(s.Users) == 0 {
		return action.Conditions("key", s.Keys...)
	}
	return action.Conditions("user", s.Users...).Conditions("org", s.Orgs...)
}
