package correction

import (
	"iter"
	"reflect"
	"slices"
	"time"
)

// FieldClass says what a field of a correction is for. Classes can be combined with |.
type FieldClass uint8

// The classes of fields.
const (
	NoteField     FieldClass = 1 << iota // a text for people; it does not change which requests are restricted
	ScheduleField                        // when the correction starts, ends or is reviewed
	EffectField                          // what the correction does, and to which requests
	DerivedField                         // what the control plane records about the correction
)

// TextFormat says what a text field contains.
type TextFormat uint8

// The formats of text fields.
const (
	PlainText    TextFormat = iota // any UTF-8 text
	LinkText                       // an http or https URL without a password
	ModelText                      // the name of a model
	IncidentText                   // the ID of an incident
)

// Field describes one field of [Correction]. Validation, orders, comparisons, playbooks, the CLI,
// the console and the OpenAPI document all read these descriptions.
type Field struct {
	Name        string // the JSON name
	Class       FieldClass
	InOrders    bool   // gateways receive it
	ReadOnly    bool   // only the control plane sets it
	Description string // for the OpenAPI document; empty if the field's type describes it

	// The following apply only to texts. The flag of a text is its name with hyphens.
	MaxBytes int
	Format   TextFormat
	Label    string // in the CLI and the console
	FlagHelp string

	// requires lists the uses of the field that a gateway of release 0.7 would reject or misread.
	requires []Requirement
	// presettable exempts a read-only field from Validate, because callers set it before they validate.
	presettable bool
	index       int // in the struct Correction
}

// hashedOnly describes the fields that only releases up to 0.7 used. See stored.go.
const hashedOnly = "has no effect, and remains only because it is part of the policy's hash"

// fields has a row for each field of Correction. CONTRIBUTING.md explains how to add one.
var fields = indexFields([]Field{
	{Name: "id", Class: DerivedField, InOrders: true, ReadOnly: true, presettable: true, MaxBytes: MaxValueBytes},
	{Name: "kind", Class: EffectField, InOrders: true, Description: "kind of correction"},
	{Name: "params", Class: EffectField, InOrders: true, requires: []Requirement{
		{Protocol: 8, Option: "A filter with built-in rules", isUsed: (*Correction).hasRulesWithoutPatterns},
		{Protocol: 8, Option: "A limit per month", isUsed: (*Correction).IsBudget},
	}},
	{Name: "scope", Class: EffectField, InOrders: true},
	{Name: "except", Class: EffectField, InOrders: true},
	{Name: "mode", Class: EffectField, InOrders: true, Description: "enforce (default) restricts requests; shadow only counts the requests that would be affected"},
	{
		Name: "share", Class: EffectField, InOrders: true,
		Description: "fraction of the callers in scope to restrict, above 0 and up to 1; the sample of callers is fixed",
	},

	{Name: "starts_at", Class: ScheduleField, InOrders: true, Description: "when the correction starts; default: immediately"},
	{
		Name: "review_by", Class: ScheduleField, InOrders: true,
		Description: "when Andon asks whether the correction is still needed; default without expires_at: in one day",
	},
	{Name: "no_reminder", Class: ScheduleField, Description: "the correction is standing policy, so Andon never asks whether it is still needed"},
	{
		Name: "default_review", Class: ScheduleField, ReadOnly: true, presettable: true,
		Description: "review_by is Andon's default, so callers are not told about it",
	},
	{Name: "expires_at", Class: ScheduleField, InOrders: true, Description: "when the correction expires; default: never"},

	{
		Name: "reason", Class: NoteField, InOrders: true, MaxBytes: MaxReasonBytes,
		Label: "reason", FlagHelp: "why the correction is needed, for operators and the audit log (required)",
		Description: "why the correction is needed, for operators and the audit log",
	},
	{
		Name: "public_reason", Class: NoteField, InOrders: true, MaxBytes: MaxPublicBytes,
		Label: "public reason", FlagHelp: "explanation that refused callers see; they never see --reason", Description: "explanation that refused callers see",
	},
	{
		Name: "legal_order", Class: NoteField, InOrders: true, MaxBytes: MaxPublicBytes,
		Label: "legal order", FlagHelp: "reference of the legal order that requires this; refused requests then get status 451",
		Description: "reference of the legal order that requires the correction; refused callers see it and get status 451",
	},
	{
		Name: "incident", Class: NoteField, InOrders: true, MaxBytes: MaxValueBytes, Format: IncidentText,
		Label: "incident", FlagHelp: "ID of the incident that the correction belongs to", Description: "ID of the incident that the correction belongs to",
	},
	{
		Name: "ticket", Class: NoteField, MaxBytes: MaxPublicBytes, Format: LinkText,
		Label: "ticket", FlagHelp: "`URL` of a related ticket in another system",
		Description: "URL of a related ticket in another system; not sent to gateways or callers",
	},
	{
		Name: "fallback", Class: EffectField, InOrders: true, MaxBytes: MaxValueBytes, Format: ModelText,
		Label: "fallback", FlagHelp: "model that serves the affected requests instead, or none to refuse them",
		Description: "model that serves the affected requests instead, or none; default: the model's own fallback for a stop, otherwise none",
	},
	{
		Name: "quiet", Class: EffectField, InOrders: true,
		Description: "refuse with status 403 and no details; only for blocks, allowlists, prohibited uses and input filters that block",
	},

	{
		Name: "applied_at", Class: DerivedField, InOrders: true, ReadOnly: true, presettable: true,
		Description: "when the control plane accepted the correction",
	},
	{
		Name: "links", Class: DerivedField, InOrders: true, ReadOnly: true,
		Description: "shared values found so far that extend the block to other callers, as org=… or name=value",
	},
	{
		Name: "acknowledged", Class: DerivedField, InOrders: true, ReadOnly: true,
		Description: "organizations, or API keys as key:ID, that have acknowledged the restriction",
	},
	{
		Name: "needs", Class: DerivedField, InOrders: true, ReadOnly: true,
		Description: hashedOnly,
	},
	{
		Name: "counter", Class: DerivedField, InOrders: true, ReadOnly: true,
		Description: "ID of the earlier limit whose count this one continues",
	},
	{
		Name: "opening", Class: DerivedField, InOrders: true, ReadOnly: true, presettable: true,
		Description: "what the callers of a budget had already used in the month in which it was created",
	},
	{
		Name: "substitute_tokens", Class: DerivedField, InOrders: true, ReadOnly: true,
		Description: hashedOnly,
	},
	{
		Name: "substitute_stops", Class: DerivedField, InOrders: true, ReadOnly: true,
		Description: hashedOnly,
	},
	{
		Name: "pseudonym_key", Class: DerivedField, ReadOnly: true,
		Description: "ID of the key that generated the user pseudonyms in the scope",
	},
	{
		Name: "rolls_back", Class: DerivedField, ReadOnly: true, presettable: true,
		Description: "ID of the change that the correction rolls back",
	},
	{
		Name: "returned", Class: EffectField, InOrders: true, ReadOnly: true,
		Description: "the stages in which access has been restored, oldest first",
	},
	{
		Name: "reached_sessions", Class: DerivedField, InOrders: true, ReadOnly: true, presettable: true,
		Description: "the agent sessions in the scope and the sessions that they started, as reported by gateways",
	},
	{
		Name: "reached_more", Class: DerivedField, InOrders: true, ReadOnly: true, presettable: true,
		Description: "true if the agent sessions in the scope started more sessions than one correction can hold",
	},
	{
		Name: "covers", Class: DerivedField, InOrders: true, ReadOnly: true, presettable: true,
		Description: "further names whose requests a stop refuses, because their latest responses came from the stopped model",
	},
})

// indexFields connects each row with the struct field that has its JSON name.
func indexFields(rows []Field) []Field {
	names := jsonNames(reflect.TypeFor[Correction]())
	for i := range rows {
		rows[i].index = slices.Index(names, rows[i].Name)
	}
	return rows
}

// Fields yields the descriptions of all fields of a correction.
func Fields() iter.Seq[Field] { return slices.Values(fields) }

// Texts yields the text fields that operators can set, each with a pointer to its value in c.
func (c *Correction) Texts() iter.Seq2[Field, *string] {
	return func(yield func(Field, *string) bool) {
		for _, f := range fields {
			if f.MaxBytes > 0 && !f.ReadOnly && !yield(f, f.valueIn(c).Addr().Interface().(*string)) {
				return
			}
		}
	}
}

func (f *Field) valueIn(c *Correction) reflect.Value { return reflect.ValueOf(c).Elem().Field(f.index) }

// Without returns the correction with all fields of the given classes cleared.
func (c Correction) Without(classes FieldClass) Correction {
	for i := range fields {
		if f := &fields[i]; f.Class&classes != 0 {
			f.valueIn(&c).SetZero()
		}
	}
	return c
}

// Ordered returns the correction as orders carry it: without what gateways do not need, and
// without AppliedAt unless it is a drain. Gateways compare StartsAt with their own
// clock, so only a drain, which counts from AppliedAt, needs it.
func (c Correction) Ordered() Correction {
	c.ReviewBy = c.FindPromisedReview()
	for i := range fields {
		if f := &fields[i]; !f.InOrders {
			f.valueIn(&c).SetZero()
		}
	}
	c.Needs = c.deriveNeeds()
	if c.Level() != 2 {
		c.AppliedAt = time.Time{}
	}
	return c
}
