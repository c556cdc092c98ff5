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
)

// This file is a frozen copy of how releases up to 5a451a37 described a restriction. Nobody reads its output, but
// stored notices contain it and their Situation digests are computed from it, so the literals must not change.

var legacyWords = map[string]string{
	"tools": "tool use", "function_tools": "function calling", "mcp": "the use of MCP servers", "parallel_tool_calls": "calling several tools at once",
	"image_input": "picture input", "image_output": "picture output", "system_prompt": "the use of system prompts", "stored_conversations": "storing conversations",
	"batch": "batch processing", "files": "file storage", "fine_tune_create": "fine-tuning", "fine_tune_serve": "the use of fine-tuned models",
	"embeddings": "the creation of embeddings", "logprobs": "the output of token probabilities", "reasoning_effort": "reasoning", "realtime": "the realtime API",
	"concurrent": "calls at the same time", "distinct_users": "users", "distinct_apps": "applications", "choices": "answers per call", "session_spend": "US dollars per session",
}

func legacyPlain(name string) string {
	if tool, ok := strings.CutPrefix(name, "tool:"); ok {
		return "the tool " + tool
	}
	return cmp.Or(legacyWords[name], strings.ReplaceAll(name, "_", " "))
}

func legacyDoes(c *correction.Correction) string {
	switch p := &c.Params; c.Action() {
	case correction.ActionStop:
		return []string{"no new fine-tunes or deployments are possible", "no new sessions can begin", "new calls are stopped, and running ones can finish", "the model is stopped"}[min(max(c.Level(), 0), 3)]
	case correction.ActionAllowOnly:
		return "only selected callers have access"
	case correction.ActionBlock:
		return "access is blocked"
	case correction.ActionLimit:
		text := fmt.Sprintf("the limit is %d %s", p.Maximum(), legacyMetric(p.Maximum(), p.Metric))
		if p.Window > 0 {
			text += " in " + legacySpan(time.Duration(p.Window))
		}
		return text
	case correction.ActionProhibit:
		if p.Action == "acknowledge" {
			return "the use for " + p.UseCase + " has to be acknowledged by " + p.AcknowledgeBy.UTC().Format(notice.LegacyTimeLayout)
		}
		return "the use for " + p.UseCase + " is not allowed"
	case correction.ActionFilter:
		return map[string]string{"input": "prompts", "output": "answers", "both": "prompts and answers"}[p.Filter.Direction] + " are checked, and some are refused or changed"
	case correction.ActionPin:
		return "version " + p.Pin + " answers"
	}
	parts := slicesx.Map(c.Params.Disable, func(name string) string { return legacyPlain(name) + " is off" })
	for _, name := range slices.Sorted(maps.Keys(c.Params.Clamp)) {
		parts = append(parts, fmt.Sprintf("the limit on %s is %v", legacyPlain(name), c.Params.Clamp[name]))
	}
	return strings.Join(parts, ", ")
}

func legacyWithheldPin(pin *correction.Correction) string {
	return "the model is held at version " + pin.Params.Pin + ", which is not available at the moment"
}

func legacyWhat(r *Restriction) string {
	models := cmp.Or(strings.Join(slices.Concat(r.Scope.Models, r.Scope.Versions), ", "), "all models")
	if r.Partial() || len(r.Scope.Keys) > 0 || r.Share > 0 && r.Share < 1 {
		models += ", for " + legacyWhose(r)
	} else if r.Links != nil {
		models += ", for some or all calls"
	}
	if back := r.back(); back >= correction.BackCapped && !r.Ended {
		lifting := "a restriction is being lifted in stages"
		if r.Withdrawn {
			lifting = "a restriction's lifting in stages is on hold"
		}
		now := legacyRestored("It", back)
		if len(r.orgs) == 0 && back == correction.BackToAll { // the readers need not be callers
			now = "It is suspended and does not apply to any calls now"
		}
		return fmt.Sprintf("%s: %s (it was: %s). %s%s, but can apply again. Other restrictions may still apply", models, lifting, legacyDoes(&r.Correction), now, legacyStage(r))
	}
	text := models + ": " + legacyDoes(&r.Correction) + legacyFewer(r)
	if r.versionWithheld {
		text = models + ": " + legacyWithheldPin(&r.Correction)
	}
	if r.Withdrawn && !r.Ended && len(r.Returned) == 0 {
		return text + ". Its lifting in stages was taken back; it applies in full" // true also for those whom no stage had reached
	}
	if r.Withdrawn && !r.Ended {
		return text + legacyReturning(r) + ". A later stage was taken back"
	}
	return text + legacyReturning(r)
}

func legacyRestored(restriction string, back correction.Back) string {
	return map[correction.Back]string{correction.BackToSome: restriction + " may be suspended for some calls", correction.BackCapped: restriction + " is suspended, with a rate limit in its place",
		correction.BackToAll: restriction + " is suspended and does not apply to your calls now"}[back]
}

func legacyStage(r *Restriction) string {
	if len(r.orgs) > 0 {
		return ""
	}
	return fmt.Sprintf(" (stage %d)", len(r.Returned))
}

func legacyWhose(r *Restriction) string {
	listed := func(dimension string) bool { return slices.Equal(slicesx.Union(r.Listed), []string{dimension}) }
	var who string
	switch {
	case r.Action() == correction.ActionAllowOnly, len(r.Params.Linked) > 0:
		return "some calls"
	case len(r.Scope.Users) > 0, listed("users"):
		who = "certain end users"
	case len(r.Scope.Keys) > 0, listed("keys"):
		who = "certain API keys"
	default:
		return "some calls"
	}
	rest := Restriction{Correction: r.Correction}
	if rest.Scope.Users, rest.Scope.Lists = nil, nil; rest.Partial() || r.Share > 0 && r.Share < 1 {
		return "some calls of " + who
	}
	return who
}

func legacyFewer(r *Restriction) string {
	if r.TakenOut <= 0 || r.Ended || len(r.Scope.Orgs) != 1 {
		return ""
	}
	return "; this restriction no longer covers some end users (another one may), and still covers others"
}

func legacyReturning(r *Restriction) string {
	if len(r.Returned) == 0 || r.Ended {
		return ""
	}
	lifting := ". This is being lifted in stages, and"
	if r.Withdrawn {
		lifting = ". Its lifting in stages is on hold, and it"
	}
	if r.back() == correction.BackToNone { // the open stages are for other orgs
		return lifting + " still applies in full" + legacyStage(r)
	}
	n := r.widestStage()
	last, whom := &r.Returned[n-1], "all callers"
	switch part := last.Share > 0 && last.Share < 1; {
	case !last.Scope.All, part && len(r.orgs) > 0 && last.By == correction.ByOrg:
		whom = "selected callers"
	case part && len(r.orgs) > 0:
		whom = fmt.Sprintf("%.6g %% of callers, which need not include yours", 100*last.Share)
	case part:
		whom = fmt.Sprintf("%.6g %% of callers", 100*last.Share)
	}
	if last.Cap != nil {
		whom += ", with a rate limit"
	}
	return fmt.Sprintf("%s no longer applies to %s (stage %d)", lifting, whom, n)
}

func legacySpan(d time.Duration) string {
	switch {
	case d < 0:
		return "0 s"
	case d < 10*time.Millisecond:
		return fmt.Sprintf("%.1f ms", float64(d)/1e6)
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < 10*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h %d min", int(d.Hours()), int(d.Minutes())%60)
	}
	return fmt.Sprintf("%d d %d h", int(d.Hours())/24, int(d.Hours())%24)
}

func legacyMetric(n int64, metric string) string {
	if metric == "concurrent" {
		metric += " requests"
	}
	if n == 1 {
		metric = strings.TrimSuffix(metric, "s")
	}
	return strings.ReplaceAll(metric, "_", " ")
}
