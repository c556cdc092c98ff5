package correct

import (
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// atOnce is within which time two operators do the same without knowing of each other.
const atOnce = time.Minute

// doneAlready returns a correction that another operator has just made, and that does everything
// that a new one would; nil if there is none. One that reaches others, lasts longer or belongs to
// another incident is never the same; nor is a narrower one, which has to stay if the other is lifted.
func (c *Service) doneAlready(s *state.State, op *state.Operator, cor correction.Correction, how Created, now time.Time) *state.Record {
	var recent []*state.Record
	for _, r := range slices.Backward(s.Unended) {
		if now.Sub(r.Created()) > atOnce {
			break
		}
		if r.Kind == cor.Kind && r.CreatedBy != op.ID && r.With == "" && r.Status(c.EarliestNow()).Active() {
			recent = append(recent, r)
		}
	}
	if recent == nil {
		return nil
	}
	cor, err := c.preview.Check(cor, now)
	if err != nil || CheckIncident(s, op, &cor) != nil {
		return nil // the command will return the error
	}
	models := c.registry.Catalog()
	rule := core.Ask(s, core.Question(s, authority.Tighten, &cor, how.Share))
	for _, r := range recent {
		is := preview.WithDependants(s, r, now)
		is.ExpiresAt = r.PlannedExpiry()
		switch {
		case !core.UndoAlone(s, s.Operators[r.CreatedBy], r).IsZero(): // the other operator could end it without asking this one
		case r.Ratification.Pending() && fleet.Lapses(s, r) && (rule.Approvals == 0 || rule.Then != authority.Lapse): // the new one would stay
		case how.unheld && len(r.Held) > 0: // dependent systems have their fallbacks
		case sameIncident(s, r, cor.Incident) && saysAsMuch(&is, &cor) && doesAsMuch(models, is, cor, now):
			return r
		}
	}
	return nil
}

// sameIncident reports whether a correction belongs to an incident; "" stands for any.
func sameIncident(s *state.State, r *state.Record, id string) bool {
	in := s.Book().Root(id)
	return id == "" || in != nil && s.Book().Root(s.Book().IncidentOf(r.ID)) == in
}

// saysAsMuch reports whether a correction in force is reviewed as soon as a new one, and has the texts
// that the new one has for callers and other systems.
func saysAsMuch(is, cor *correction.Correction) bool {
	texts := map[string]string{}
	for f, text := range is.Texts() {
		texts[f.Name] = *text
	}
	for f, text := range cor.Texts() {
		// Each operator words the reason differently, and sameIncident compares the incident.
		compared := f.Class == correction.NoteField && f.Name != "reason" && f.Name != "incident"
		if compared && *text != "" && *text != texts[f.Name] {
			return false
		}
	}
	return cor.ReviewBy.IsZero() || !is.ReviewBy.IsZero() && !cor.ReviewBy.Before(is.ReviewBy.Add(-atOnce))
}

// doesAsMuch is effect.DoesAlready for two commands that were given at about the same time. The first
// may end a little earlier, be a harder stop, and allow no fallback where the second names none.
func doesAsMuch(models effect.Catalog, is, cor correction.Correction, now time.Time) bool {
	if !is.ExpiresAt.IsZero() {
		is.ExpiresAt = is.ExpiresAt.Add(atOnce)
	}
	if is.Fallback == correction.NoFallback && cor.Fallback == "" {
		cor.Fallback = is.Fallback
	}
	if cor.Level() >= 2 && is.Level() >= 3 && is.Level() >= cor.Level() {
		cor.Params = is.Params
	}
	// A model's own fallback can change, so it is not the same as a named one.
	return is.Fallback == cor.Fallback && !cor.StartsAt.After(now) && effect.DoesAlready(models, is, cor, now)
}

// alreadyWarning says that a correction does what a new one would, which was not made.
func alreadyWarning(s *state.State, r *state.Record, now time.Time) api.Warning {
	return api.Warning{Code: "already", Detail: fmt.Sprintf("No correction was added, because %s already has the same effect. %s created it %ds ago.", r.ID, s.NameOf(r.CreatedBy), max(1, int(now.Sub(r.Created()).Seconds())))}
}

// describeDuplicate says that an earlier correction does what a new or previewed one does.
func describeDuplicate(s *state.State, earlier *state.Record, isApplied bool) string {
	fact := fmt.Sprintf("Correction %s, created by %s, has the same effect.", earlier.ID, s.NameOf(earlier.CreatedBy))
	goal := "restore access"
	if earlier.IsFailover() {
		fact = fmt.Sprintf("%s has already failed over %s (%s).", s.NameOf(earlier.CreatedBy), words.And(earlier.Scope.Models), earlier.ID)
		goal = "end the failover"
	}
	if isApplied {
		return fact + " To " + goal + ", you must lift both corrections."
	}
	return fact + " If you apply this correction too, you must lift both to " + goal + "."
}

// foldedText returns the text of a scope, the same for all spellings of its users.
func foldedText(s correction.Scope) string {
	users := make([]string, len(s.Users))
	for i, u := range s.Users {
		users[i] = correction.FoldUser(u)
	}
	s.Users = slicesx.SortUnique(users)
	return s.String()
}

// duplicateWarnings names the first other correction in force that does what a new one does. id is ""
// if that does not exist yet. The caller must not hold mu.
func (c *Service) duplicateWarnings(cor correction.Correction, id string) []api.Warning {
	models, now := c.registry.Catalog(), c.EarliestNow()
	return core.Read(c.Core, func(s *state.State) []api.Warning {
		made := s.Correction(id)
		if made != nil {
			cor = preview.WithDependants(s, made, now)
		}
		if warnings := warnOfEarlierFailovers(models, s, &cor, now); warnings != nil {
			return warnings
		}
		cor.ExpiresAt = time.Time{}
		scope := foldedText(cor.Scope)
		for _, r := range c.Unended(s) {
			c.YieldReadLock()
			if made != nil && r.Position() >= made.Position() {
				break
			}
			if r.Kind != cor.Kind || r.With != "" || !r.Status(now).Active() || foldedText(r.Scope) != scope {
				continue
			}
			is := preview.WithDependants(s, r, now)
			if is.ExpiresAt = cor.ExpiresAt; effect.DoesAlready(models, is, cor, now) { // however long each lasts
				return []api.Warning{{Code: "duplicate", Detail: describeDuplicate(s, r, made != nil)}}
			}
		}
		return nil
	})
}
