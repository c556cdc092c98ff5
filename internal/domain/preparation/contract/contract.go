// Package contract writes a customer's terms as wording for a contract. It reads only what that customer may see, and
// leaves out the names of the plan's entries, because customers can share an entry.
package contract

import (
	"cmp"
	_ "embed"
	"slices"
	"strings"
	"text/template"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/markdown"
	"andon/internal/lib/words"
	"andon/plan"
)

//go:embed contract.md.tmpl
var source string

// draft has the values for contract.md.tmpl. Its texts are Markdown.
type draft struct {
	Provider, Customer string // Customer is "" in the standard terms.
	Version            string
	Measures           []measure
	HasSections        bool
	HasNoticePromise   bool
	Promises           []promise
	AppealURL          string
}

// measure is a kind of correction, and whether the provider may apply it.
type measure struct{ Name, Meaning, Permission, Section string }

// promise is what the plan promises for one of the customer's dependent systems.
type promise struct {
	Models, Notice, Fallback, Differences string
	MovesFirst                            bool
}

// Write returns the terms in Markdown. appealURL is the address of the form for appeals, or "".
func Write(policy *api.CorrectionPolicy, appealURL string) (string, error) {
	d := draft{Provider: markdown.Escape(policy.Org), Version: policy.TermsVersion, AppealURL: formatLink(appealURL)}
	kinds := policy.Kinds
	if yours := policy.Yours; yours != nil {
		d.Customer = markdown.Escape(yours.Org)
		if len(yours.Kinds) > 0 {
			kinds = yours.Kinds
		}
		for _, system := range yours.Dependants {
			if p := describePromise(system); !slices.Contains(d.Promises, p) {
				d.Promises = append(d.Promises, p)
			}
		}
	}
	d.Measures = describeMeasures(kinds)
	d.HasSections = slices.ContainsFunc(d.Measures, func(m measure) bool { return m.Section != "" })
	d.HasNoticePromise = slices.ContainsFunc(d.Promises, func(p promise) bool { return p.Notice != "" })

	layout, err := template.New("contract").Parse(source)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	err = layout.Execute(&text, d)
	return text.String(), err
}

// wordings has a name and a meaning for each kind of correction, and for each level of a stop.
var wordings = map[string]measure{
	"access":     {Name: "Blocking access", Meaning: "Refusing the requests of specific users, API keys or organizations, or of everyone who is not on an approved list."},
	"rate":       {Name: "Limiting usage", Meaning: "Limiting the number, size or cost of requests in a period."},
	"capability": {Name: "Restricting features", Meaning: "Disabling a feature, capping a setting, filtering content, or changing the version or instructions of a model."},
	"use":        {Name: "Prohibiting a use", Meaning: "Refusing requests for a specific purpose."},
	"L0":         {Name: "Suspending fine-tuning", Meaning: "Refusing new fine-tuning jobs. Other requests continue."},
	"L1":         {Name: "Suspending new sessions", Meaning: "Refusing new sessions. Existing sessions continue."},
	"L2":         {Name: "Suspending new requests", Meaning: "Refusing new requests. Running requests have a limited time to finish."},
	"L3":         {Name: "Stopping a model", Meaning: "Refusing new requests, and ending running requests immediately."},
	"L4":         {Name: "Stopping a model for everyone", Meaning: "Stopping a model without exceptions, including the Provider's own use."},
	"L5":         {Name: "Sealing a model", Meaning: "Stopping a model and locking away its copies for an indefinite time."},
	"L6":         {Name: "Destroying a model", Meaning: "Stopping a model and permanently destroying its copies."},
}

// describeMeasures lists the stops last, because they take away the most.
func describeMeasures(kinds []api.PolicyKind) []measure {
	var narrow, stops []measure
	for _, kind := range kinds {
		m := wordings[cmp.Or(kind.Level, kind.Kind)]
		m.Permission = describePermission(kind)
		m.Section = markdown.Escape(kind.Section)
		if correction.Kind(kind.Kind) == correction.Stop {
			stops = append(stops, m)
		} else {
			narrow = append(narrow, m)
		}
	}
	return append(narrow, stops...)
}

func describePermission(kind api.PolicyKind) string {
	switch {
	case kind.Word == plan.Forbidden:
		return "Not permitted"
	case kind.Word == plan.WithNotice && kind.Notice > 0:
		return "Permitted with advance notice of at least " + spellDuration(kind.Notice)
	case kind.Word == plan.WithNotice:
		return "Permitted with advance notice"
	}
	return "Permitted without advance notice"
}

func describePromise(system api.PolicyDependant) promise {
	p := promise{Models: markdown.Escape(words.And(system.Models)), Fallback: markdown.Escape(system.Fallback), MovesFirst: system.HoldDown}
	if system.Differs != "" {
		p.Differences = strings.TrimSuffix(markdown.Escape(system.Differs), ".")
	}
	if system.Notice > 0 {
		p.Notice = spellDuration(system.Notice)
	}
	return p
}

// spellDuration returns an exact duration in its largest whole unit, such as "36 hours".
func spellDuration(duration correction.Duration) string {
	d := time.Duration(duration)
	const day = 24 * time.Hour
	switch {
	case d%day == 0:
		return words.Plural(int64(d/day), "day")
	case d%time.Hour == 0:
		return words.Plural(int64(d/time.Hour), "hour")
	case d%time.Minute == 0:
		return words.Plural(int64(d/time.Minute), "minute")
	}
	return words.Plural(int64(d.Round(time.Second)/time.Second), "second")
}

// formatLink returns an address from the configuration as a Markdown link; "" stays "".
func formatLink(address string) string {
	if address == "" || strings.ContainsAny(address, "<> \t\r\n") {
		return markdown.Escape(address)
	}
	return "<" + address + ">"
}
