package thread

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// readerWords has the names of features, limits and clamps that do not explain themselves.
var readerWords = map[string]string{
	"tools": "tool use", "function_tools": "function calling", "mcp": "the use of MCP servers", "parallel_tool_calls": "calling several tools at once",
	"image_input": "image input", "image_output": "image output", "system_prompt": "the use of system prompts", "stored_conversations": "storing conversations",
	"batch": "batch processing", "files": "file storage", "fine_tune_create": "fine-tuning", "fine_tune_serve": "the use of fine-tuned models",
	"embeddings": "the creation of embeddings", "logprobs": "the output of token probabilities", "reasoning_effort": "reasoning", "realtime": "the realtime API",
	"concurrent": "concurrent requests", "distinct_users": "users", "distinct_apps": "applications", "choices": "responses per request", "session_spend": "US dollars per session",
	"session_agents": "parallel agents per session",
}

var windowNames = map[time.Duration]string{time.Second: "second", time.Minute: "minute", time.Hour: "hour", 24 * time.Hour: "day"}

func plain(name string) string {
	if tool, ok := strings.CutPrefix(name, "tool:"); ok {
		return "the tool " + tool
	}
	return cmp.Or(readerWords[name], strings.ReplaceAll(name, "_", " "))
}

func describePrefix(prefix string) string { return "the tools whose names start with " + prefix }

// Does says what a correction does, as its callers notice it.
func Does(c *correction.Correction) string {
	switch p := &c.Params; c.Action() {
	case correction.ActionStop:
		if c.IsOfAgents() && c.Level() >= 3 {
			return "their requests are stopped"
		}
		return []string{"new fine-tuning jobs are refused", "new agent sessions are refused", "new requests are stopped, but running requests can finish", "the model is stopped"}[min(max(c.Level(), 0), 3)]
	case correction.ActionAllowOnly:
		return "only selected callers have access"
	case correction.ActionBlock:
		return "access is blocked"
	case correction.ActionLimit:
		text := fmt.Sprintf("usage is limited to %d %s", p.Maximum(), words.Metric(p.Maximum(), p.Metric))
		if p.Amount != "" {
			text = "usage is limited to " + words.Dollars(p.Amount)
		}
		if p.Window > 0 {
			text += " per " + cmp.Or(windowNames[time.Duration(p.Window)], words.Span(time.Duration(p.Window)))
		}
		return text
	case correction.ActionProhibit:
		if p.Action == "acknowledge" {
			return "use for " + p.UseCase + " requires your acknowledgment by " + Clock(p.AcknowledgeBy)
		}
		return "use for " + p.UseCase + " is not allowed"
	case correction.ActionFilter:
		return map[string]string{"input": "prompts", "output": "responses", "both": "prompts and responses"}[p.Filter.Direction] + " are filtered, so some are refused or changed"
	case correction.ActionInstruct:
		if p.Instruct.PassesUnseen() {
			return "the system prompt is changed"
		}
		return "the system prompt is changed, and requests that cannot carry the change are refused"
	case correction.ActionPin:
		return "requests are served by version " + p.Pin
	}
	parts := slicesx.Map(c.Params.Disable, func(name string) string { return plain(name) + " is disabled" })
	for _, prefix := range c.Params.DisablePrefixes {
		parts = append(parts, describePrefix(prefix)+" are disabled")
	}
	for _, name := range slices.Sorted(maps.Keys(c.Params.Clamp)) {
		parts = append(parts, fmt.Sprintf("the limit on %s is %v", plain(name), c.Params.Clamp[name]))
	}
	return strings.Join(parts, ", ")
}

// WithheldPin is Does for a pin whose version the readers do not get.
func WithheldPin(pin *correction.Correction) string {
	return "the model is pinned to version " + pin.Params.Pin + ", which is currently unavailable"
}

// what describes a restriction without naming a caller.
func what(r *Restriction) string {
	models := cmp.Or(strings.Join(slices.Concat(r.Scope.Models, r.Scope.Versions), ", "), "all models")
	if r.IsOfAgents() && !r.Scope.Has(correction.DimModels|correction.DimVersions) {
		models = whose(r)
	} else if r.Partial() || len(r.Scope.Keys) > 0 || r.Share > 0 && r.Share < 1 {
		models += ", for " + whose(r)
	} else if r.Links != nil {
		models += ", for some or all requests"
	}
	if back := r.back(); back >= correction.BackCapped && !r.Ended {
		lifting := "we are lifting a restriction in stages"
		if r.Withdrawn {
			lifting = "we have paused lifting a restriction in stages"
		}
		now := Restored("The restriction", back)
		if len(r.orgs) == 0 && back == correction.BackToAll { // the readers need not be callers
			now = "The restriction is suspended for all requests"
		}
		return fmt.Sprintf("%s: %s (previously: %s). %s%s, but we may reapply it. Other restrictions may still apply", models, lifting, Does(&r.Correction), now, stage(r))
	}
	text := models + ": " + Does(&r.Correction) + fewer(r)
	if r.versionWithheld {
		text = models + ": " + WithheldPin(&r.Correction)
	}
	if r.Withdrawn && !r.Ended && len(r.Returned) == 0 {
		return text + ". We have stopped lifting this restriction in stages, and it applies in full" // true also for those whom no stage had reached
	}
	if r.Withdrawn && !r.Ended {
		return text + returning(r) + ". We have reversed a later stage"
	}
	return text + returning(r)
}

// Restored says how far a restriction is suspended; "" if it is not. It does not speak of access, which
// other corrections may withhold.
func Restored(restriction string, back correction.Back) string {
	return map[correction.Back]string{correction.BackToSome: restriction + " may be suspended for some requests", correction.BackCapped: restriction + " is suspended and replaced by a rate limit",
		correction.BackToAll: restriction + " is suspended for your requests"}[back]
}

// stage names the widest open stage, unless a text is for certain orgs: they get no update for a stage that
// changes nothing for them.
func stage(r *Restriction) string {
	if len(r.orgs) > 0 {
		return ""
	}
	return fmt.Sprintf(" (stage %d)", len(r.Returned))
}

// whose says which calls a restriction affects, if it does not affect all.
func whose(r *Restriction) string {
	listed := func(dimension string) bool { return slices.Equal(slicesx.Union(r.Listed), []string{dimension}) }
	var who string
	switch {
	case r.Action() == correction.ActionAllowOnly, len(r.Params.Linked) > 0:
		return "some requests"
	case r.IsOfAgents():
		who = "certain agent sessions"
	case len(r.Scope.Users) > 0, listed("users"):
		who = "certain end users"
	case len(r.Scope.Keys) > 0, listed("keys"):
		who = "certain API keys"
	default:
		return "some requests"
	}
	rest := Restriction{Correction: r.Correction}
	rest.Scope.Sessions = nil
	if rest.Scope.Users, rest.Scope.Lists = nil, nil; rest.Partial() || r.Share > 0 && r.Share < 1 {
		return "some requests from " + who
	}
	return who
}

// fewer says that users were taken out of a restriction. It returns "" unless that is about one org:
// else it is not known whose users they are.
func fewer(r *Restriction) string {
	if r.TakenOut <= 0 || r.Ended || len(r.Scope.Orgs) != 1 {
		return ""
	}
	return ". This restriction now covers fewer end users, although another restriction may apply to those who were removed"
}

// returning says how far a restoration has come; "" if no stage is open.
func returning(r *Restriction) string {
	if len(r.Returned) == 0 || r.Ended {
		return ""
	}
	lifting := ". We are lifting this restriction in stages, and it"
	if r.Withdrawn {
		lifting = ". We have paused lifting this restriction in stages, and it"
	}
	if r.back() == correction.BackToNone { // the open stages are for other orgs
		return lifting + " still applies in full" + stage(r)
	}
	return fmt.Sprintf("%s no longer applies to %s (stage %d)", lifting, nameReturnedCallers(r), r.widestStage())
}

// nameReturnedCallers says to whom the widest open stage has given access back.
func nameReturnedCallers(r *Restriction) string {
	last, whom := &r.Returned[r.widestStage()-1], "all callers"
	switch part := last.Share > 0 && last.Share < 1; {
	case len(last.Names) > 0:
		whom = "some of these users"
	case !last.Scope.All, part && len(r.orgs) > 0 && last.By == correction.ByOrg:
		whom = "selected callers"
	case part && len(r.orgs) > 0:
		whom = fmt.Sprintf("%.6g%% of callers, which may not include you", 100*last.Share)
	case part:
		whom = fmt.Sprintf("%.6g%% of callers", 100*last.Share)
	}
	if last.Cap != nil {
		whom += ", who are rate limited instead"
	}
	return whom
}

// Clock formats a time for a message; "" if it is zero.
func Clock(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2 Jan 2006, 15:04 UTC")
}

// line describes a restriction for an audience.
func line(audience string, r *Restriction) string {
	text := what(r) + excepted(audience, r) + begins(r)
	switch {
	case audience == notice.Staff && r.names():
		return text + " (" + r.ID + ", certain customers)"
	case audience == notice.Staff:
		return text + " (" + r.ID + ")"
	case r.names() && audience != notice.Customers && audience != notice.Dependants:
		return text + " (certain customers)"
	}
	return text
}

// excepted says that a restriction has exceptions, without naming them. Customers and dependants read
// about their own calls, which an exception of whole orgs does not concern.
func excepted(audience string, r *Restriction) string {
	if r.Except == nil || r.Covered {
		return ""
	}
	own := IsCaller(audience)
	for _, a := range r.Except.Alternatives() {
		if !own || !a.HasOnly(correction.DimOrgs) {
			return " (with exceptions)"
		}
	}
	return ""
}

// begins says when a restriction that was scheduled begins. The text stays true once it has begun.
func begins(r *Restriction) string {
	if r.Ended || !r.StartsAt.After(r.AppliedAt) {
		return ""
	}
	return " (not before " + Clock(r.StartsAt) + ")"
}

// item is one line of a message, with the restrictions that it stands for.
type item struct {
	text string
	of   []*Restriction
}

// gist is the line of a restriction without the users that were taken out of it.
func gist(audience string, r *Restriction) string {
	whole := *r
	whole.TakenOut = 0
	return line(audience, &whole)
}

// items gives restrictions that read the same one line. If users were taken out of any, the line says so.
func items(audience string, all []*Restriction) (out []item) {
	at := map[string]int{}
	for _, r := range all {
		key := gist(audience, r)
		if r.parts != nil {
			out = append(out, item{text: key, of: []*Restriction{r}})
			continue
		}
		i, known := at[key]
		if !known {
			i, at[key], out = len(out), len(out), append(out, item{text: key})
		}
		if out[i].of = append(out[i].of, r); fewer(r) != "" {
			out[i].text = line(audience, r)
		}
	}
	return out
}

// maxListed is how many items a list in a message has, before one that counts the rest.
const maxListed = 20

// whole returns when any of the restrictions applied.
func whole(all []*Restriction) *effect.Applied {
	each := slicesx.Map(all, (*Restriction).applied)
	return effect.AnyApplied(each)
}

// span says from when until when restrictions applied, taken together. until is "" if one goes on.
func span(all ...*Restriction) (since, until string) {
	a := whole(all)
	if since, until = Clock(a.Whole().From), Clock(a.Whole().Until); a.AtMost && since != "" {
		since += " at the earliest"
	}
	if a.AtMost && until != "" {
		until += " at the latest"
	}
	return since, until
}

// spans returns the different times during which restrictions applied.
func spans(all []*Restriction) (out []string) {
	seen := map[string]bool{}
	for _, r := range all {
		if text := Times(r.applied()); !seen[text] {
			seen[text], out = true, append(out, text)
		}
	}
	return out
}

// when says when the restrictions of a line applied.
func (x *item) when() string {
	const most = 3
	if all := spans(x.of); len(all) <= most {
		return strings.Join(all, "; ")
	}
	return "at different times " + Times(&effect.Applied{Periods: []effect.Period{whole(x.of).Whole()}})
}

// differences says how the fallbacks of a message differ from its models.
func (s *Situation) differences(f *notice.Fields) string {
	var differences []string
	for i := 0; s.Plan != nil && i < len(s.Plan.Fallbacks); i++ {
		x := &s.Plan.Fallbacks[i]
		if slices.Contains(f.Instead, x.Model) && (len(f.Model) == 0 || slices.ContainsFunc(x.For, func(m string) bool { return slices.Contains(f.Model, m) })) {
			differences = append(differences, x.Differences)
		}
	}
	return strings.Join(slicesx.Union(differences), " ")
}

// reason returns the public reasons of restrictions. If there are several, each names its restrictions.
func reason(all []*Restriction, describe func(*Restriction) string) string {
	of := map[string][]string{}
	for _, r := range all {
		bare := *r
		bare.Ended = true // so that it is described without its stages
		of[r.PublicReason] = append(of[r.PublicReason], describe(&bare))
	}
	_, some := of[""]
	delete(of, "")
	reasons := slices.Sorted(maps.Keys(of))
	if len(reasons) == 1 && some {
		return reasons[0] + " (this is the reason for only some of the restrictions)"
	}
	for i := 0; len(reasons) > 1 && i < len(reasons); i++ {
		reasons[i] += ` (for "` + strings.Join(words.FewItems(slicesx.Union(of[reasons[i]]), shownItems), `" and "`) + `")`
	}
	return strings.Join(reasons, "; ")
}
