package thread

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// Customers and the public read sentences. The short lines of text.go still identify what a message has said, so the
// sentences can be reworded without making any update due.

// readsSentences reports whether an audience gets sentences in place of a list of restrictions.
func readsSentences(audience string) bool { return IsCaller(audience) || audience == notice.Public }

// VersionWithheld follows the sentence about a pin whose version the readers do not get.
const VersionWithheld = "That version is currently unavailable."

// Headline tells a customer in one sentence what a restriction does, or did.
func Headline(r *Restriction) string {
	t := telling{Restriction: r, own: true, users: countUsers(r.Ended, r)}
	if r.Ended {
		return "We had " + t.describeDeed() + "."
	}
	return "We have " + t.describeDeed() + "."
}

// telling is a restriction as one audience hears of it.
type telling struct {
	*Restriction
	own   bool // the readers hear about their own requests
	users int  // how many of the readers' users it names; 0: that is not known
	alone bool // nothing else in the message withholds access, so the readers can be told who has it
}

// isOfOneOrg reports whether all callers that a restriction names belong to the customer who reads about it.
func (r *Restriction) isOfOneOrg() bool {
	return (len(r.Scope.Orgs) == 1 || r.OneOrg || len(r.SessionOrgs()) == 1) && len(r.Params.Linked) == 0
}

// countUsers returns how many users of one customer the restrictions name, or 0 if that is not known.
func countUsers(withTakenOut bool, all ...*Restriction) int {
	if r := all[0]; len(all) == 1 && r.counts.users > 0 && len(r.Scope.Users)+len(r.Scope.Keys)+len(r.Params.Linked) == 0 {
		return r.counts.users
	}
	if r := all[0]; len(all) == 1 && len(r.Scope.Users) == 0 && r.isOfOneOrg() {
		return r.ListedUsers
	}
	var users []string
	takenOut := 0
	for _, r := range all {
		if !r.isOfOneOrg() || len(r.Scope.Users) == 0 {
			return 0
		}
		users = append(users, r.Scope.Users...)
		if withTakenOut {
			takenOut += max(r.TakenOut, 0)
		}
	}
	return len(slicesx.Union(users)) + takenOut
}

// nameCallers returns the kind of callers that the restriction selects, such as "users", and how many; "" if none.
func (t telling) nameCallers() (noun string, count int) {
	listed := slicesx.Union(t.Listed)
	switch {
	case t.Action() == correction.ActionAllowOnly:
		return "", 0
	case len(t.Scope.Sessions) > 0 && t.isOfOneOrg():
		return "agent sessions", len(t.Scope.Sessions)
	case len(t.Scope.Sessions) > 0:
		return "agent sessions", 0
	case len(t.Scope.Users) > 0, slices.Equal(listed, []string{"users"}):
		return "users", t.users
	case len(t.Scope.Keys) > 0 && t.OneOrg && t.isOfOneOrg():
		return "API keys", len(t.Scope.Keys)
	case len(t.Scope.Keys) > 0, slices.Equal(listed, []string{"keys"}):
		return "API keys", 0
	}
	return "", 0
}

// sparesRequests reports whether the restriction applies to only some requests of the callers that it selects.
func (t telling) sparesRequests() bool {
	rest := Restriction{Correction: t.Correction}
	if noun, _ := t.nameCallers(); noun != "" {
		rest.Scope.Users = nil
		rest.Scope.Lists = nil
		rest.Scope.Sessions = nil
	}
	return rest.Partial() || t.Share > 0 && t.Share < 1 || len(t.Params.Linked) > 0
}

// nameTarget says whom the restriction applies to, such as "5 of your users"; "" if it applies to every caller.
func (t telling) nameTarget() string {
	noun, count := t.nameCallers()
	var callers string
	switch {
	case noun == "":
	case !t.own:
		callers = "certain " + noun
	case count == 0:
		callers = "some of your " + noun
	case count == 1:
		callers = "one of your " + noun
	default:
		callers = words.Number(int64(count)) + " of your " + noun
	}
	linked := len(t.Params.Linked) > 0 // It also follows its callers to other accounts.
	switch {
	case linked && t.own && !t.Partial():
		return "some or all of your requests"
	case t.sparesRequests() && callers != "" && !linked:
		return "some requests from " + callers
	case t.sparesRequests() && t.own:
		return "some of your requests"
	case t.sparesRequests():
		return "some requests"
	case callers != "" || !t.names():
		return callers
	case t.own && t.With != "": // It is the readers' part of a wider stop, which does not single them out.
		return ""
	case t.own:
		return "your organization"
	}
	return "certain customers"
}

// nameModels returns the restricted models; "" for all.
func (t telling) nameModels() string {
	models := words.And(t.Scope.Models)
	if len(t.Scope.Versions) == 0 {
		return models
	}
	return words.Join(" of ", "version "+words.And(t.Scope.Versions), models)
}

// introduce puts a preposition before a phrase, unless that is empty.
func introduce(preposition, phrase string) string {
	if phrase == "" {
		return ""
	}
	return " " + preposition + " " + phrase
}

// describeDeed completes the sentence "We have …".
func (t telling) describeDeed() string {
	p := &t.Params
	place := introduce("on", t.nameModels()) + introduce("for", t.nameTarget())
	service := cmp.Or(t.nameModels(), "the service")
	switch t.Action() {
	case correction.ActionStop:
		return t.describeStop(place)
	case correction.ActionBlock:
		return t.describeBlock()
	case correction.ActionAllowOnly:
		return "limited access to " + service + " to selected callers"
	case correction.ActionLimit:
		return "set a limit of " + t.describeRate() + place
	case correction.ActionProhibit:
		useCase := `the use case "` + strings.ReplaceAll(plain(p.UseCase), "/", ": ") + `"`
		if p.Action == "acknowledge" {
			return "required an acknowledgment by " + Clock(p.AcknowledgeBy) + " for " + useCase + place
		}
		return "prohibited " + useCase + place
	case correction.ActionFilter:
		return "started filtering " + nameFiltered(p.Filter) + place
	case correction.ActionInstruct:
		return "changed the system prompt" + place
	case correction.ActionPin:
		return "switched " + service + " to version " + p.Pin + introduce("for", t.nameTarget())
	}
	return describeFeatures(p) + place
}

func (t telling) describeStop(place string) string {
	models := cmp.Or(t.nameModels(), "all models")
	noun, _ := t.nameCallers()
	switch level := t.Level(); {
	case level <= 0:
		return "paused new fine-tuning jobs" + place
	case level == 1:
		return "paused new agent sessions" + place
	case level == 2 && t.StopsAgents():
		return "stopped new requests" + introduce("for", t.nameTarget())
	case level == 2:
		return "stopped new requests to " + models + introduce("for", t.nameTarget())
	case noun != "" && t.nameModels() == "":
		return "stopped " + t.nameTarget()
	}
	return "stopped " + models + introduce("for", t.nameTarget())
}

func (t telling) describeBlock() string {
	switch target := t.nameTarget(); {
	case target == "":
		return "blocked access to " + cmp.Or(t.nameModels(), "the service")
	case t.sparesRequests():
		return "blocked " + target + introduce("to", t.nameModels())
	default:
		return "blocked " + target + introduce("from using", t.nameModels())
	}
}

// describeRate returns a rate limit, such as "10 requests per minute per user".
func (t telling) describeRate() string {
	p := &t.Params
	text := words.Dollars(p.Amount)
	if p.Amount == "" {
		unit := words.Metric(p.Maximum(), p.Metric)
		if name := readerWords[p.Metric]; name != "" && p.Maximum() != 1 {
			unit = name
		}
		text = words.Number(p.Maximum()) + " " + unit
	}
	if window := time.Duration(p.Window); window > 0 {
		text += " per " + cmp.Or(windowNames[window], words.Span(window))
	}
	per := map[string]string{"user": "user", "key": "API key", "ip": "IP address", "model": "model"}[p.Per]
	switch {
	case per != "":
		return text + " per " + per
	case t.own && t.isOfOneOrg():
		return text
	case p.Per == "org":
		return text + " per organization"
	}
	return text + " in total"
}

func nameFiltered(f *correction.Filter) string {
	if slices.Equal(f.In, []string{"tool-calls"}) && f.Direction == "output" {
		return "tool calls"
	}
	return map[string]string{"input": "prompts", "output": "responses", "both": "prompts and responses"}[f.Direction]
}

// clampWords has the sentences' names for clamps, with a place for the value.
var clampWords = map[string]string{
	"choices":       "limited each request to %s responses",
	"session_spend": "limited each agent session to %s",
	"session_steps": "limited each agent session to %s steps",
}

func describeFeatures(p *correction.Params) string {
	var deeds []string
	if p.Disables() {
		disabled := append(slicesx.Map(p.Disable, plain), slicesx.Map(p.DisablePrefixes, describePrefix)...)
		deeds = append(deeds, "turned off "+words.And(disabled))
	}
	for _, name := range slices.Sorted(maps.Keys(p.Clamp)) {
		value := words.Clamp(name, p.Clamp[name])
		if format := clampWords[name]; format != "" && (value != "1" || name == "session_spend") {
			deeds = append(deeds, fmt.Sprintf(format, value))
		} else {
			deeds = append(deeds, "set the limit on "+plain(name)+" to "+value)
		}
	}
	return words.And(deeds)
}

var filterEffects = map[string]string{
	"block":   "A request that matches the filter is refused.",
	"redact":  "Text that matches the filter is removed.",
	"cut":     "A response that matches the filter ends early.",
	"reroute": "A request that matches the filter is served by another model.",
	"hold":    "A request that matches the filter waits until we have reviewed it.",
}

// describeEffect returns a sentence about what callers notice; "" if the deed says it all.
func (t telling) describeEffect() string {
	switch p := &t.Params; t.Action() {
	case correction.ActionStop:
		if t.Level() == 2 {
			return "Requests that were already running can finish."
		}
		if t.StopsAgents() && t.own && t.alone {
			return "Your other traffic continues."
		}
	case correction.ActionBlock:
		if noun, _ := t.nameCallers(); noun != "" && t.own && t.alone && len(p.Linked) == 0 {
			return "Your other " + noun + " can still use the service."
		}
	case correction.ActionLimit:
		if p.OnExceed == "queue" {
			return "Requests over the limit have to wait."
		}
	case correction.ActionFilter:
		return filterEffects[p.Filter.Action]
	case correction.ActionInstruct:
		if !p.Instruct.PassesUnseen() {
			return "Requests that cannot carry the change are refused."
		}
	case correction.ActionPin:
		if t.versionWithheld {
			return VersionWithheld
		}
	}
	return ""
}

// withholdsAccess reports whether a restriction refuses all requests of the callers that it applies to.
func (r *Restriction) withholdsAccess() bool {
	action := r.Action()
	return action == correction.ActionBlock || action == correction.ActionAllowOnly || action == correction.ActionStop && r.Level() >= 2
}

// describeEnd returns the sentence that follows "We had …".
func (t telling) describeEnd() string {
	noun, count := t.nameCallers()
	switch {
	case !t.alone || !t.withholdsAccess() || t.sparesRequests() || t.Action() == correction.ActionAllowOnly:
		return "This restriction no longer applies."
	case noun == "" && t.own:
		return "You have access again."
	case noun == "":
		return "Access is restored."
	case count == 0 || !t.own:
		return "Those " + noun + " have access again."
	case count == 1:
		return "That " + strings.TrimSuffix(noun, "s") + " has access again."
	}
	return "Those " + words.Number(int64(count)) + " " + noun + " have access again."
}
