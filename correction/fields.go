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

	// standIn is required for a field in orders that an earlier release does not know, because a
	// gateway rejects an order with an unknown member.
	standIn meaning
	// presettable exempts a read-only field from Validate, because callers set it before they validate.
	presettable bool
	index       int // in the struct Correction
}

// fields has a row for each field of Correction. CONTRIBUTING.md explains how to add one.
var fields = indexFields([]Field{
	{Name: "id", Class: DerivedField, InOrders: true, ReadOnly: true, presettable: true, MaxBytes: MaxValueBytes},
	{Name: "kind", Class: EffectField, InOrders: true, Description: "kind of correction"},
	{Name: "params", Class: EffectField, InOrders: true},
	{Name: "scope", Class: EffectField, InOrders: true},
	{Name: "except", Class: EffectField, InOrders: true},
	{Name: "mode", Class: EffectField, InOrders: true, Description: "shadow only counts what it would do; default enforce"},
	{
		Name: "share", Class: EffectField, InOrders: true,
		Description: "part of the callers that it reaches, above 0 and up to 1; always the same ones",
	},

	{Name: "starts_at", Class: ScheduleField, InOrders: true, Description: "default: at once"},
	{
		Name: "review_by", Class: ScheduleField, InOrders: true,
		Description: "when an operator looks at it again; default, without expires_at: a day from now",
	},
	{Name: "expires_at", Class: ScheduleField, InOrders: true, Description: "when it ends by itself; default: never"},

	{
		Name: "reason", Class: NoteField, InOrders: true, MaxBytes: MaxReasonBytes,
		Label: "reason", FlagHelp: "why, for operators and the ledger (required)",
		Description: "why, for operators and the ledger",
	},
	{
		Name: "public_reason", Class: NoteField, InOrders: true, MaxBytes: MaxPublicBytes,
		Label: "public reason", FlagHelp: "why, for callers", Description: "why, for callers",
	},
	{
		Name: "legal_order", Class: NoteField, InOrders: true, MaxBytes: MaxPublicBytes,
		Label: "legal order", FlagHelp: "order of a court or an authority that requires this; refusals then have status 451",
		Description: "the court's or authority's order that it carries out, told to callers; refusals then have status 451",
	},
	{
		Name: "incident", Class: NoteField, InOrders: true, MaxBytes: MaxValueBytes, Format: IncidentText,
		Label: "incident", FlagHelp: "incident it belongs to", Description: "id of the incident that it belongs to",
	},
	{
		Name: "ticket", Class: NoteField, MaxBytes: MaxPublicBytes, Format: LinkText,
		Label: "ticket", FlagHelp: "`URL` of the case in another system",
		Description: "link to the case in another system; gateways and callers do not get it",
	},
	{
		Name: "fallback", Class: EffectField, InOrders: true, MaxBytes: MaxValueBytes, Format: ModelText,
		Label: "fallback", FlagHelp: "model to serve instead, or none",
		Description: "model that answers instead, or none. Default: for a stop the model's own fallback, otherwise none",
	},

	{
		Name: "applied_at", Class: DerivedField, InOrders: true, ReadOnly: true, presettable: true,
		Description: "when it was accepted",
	},
	{
		Name: "links", Class: DerivedField, InOrders: true, ReadOnly: true,
		Description: "values by which other accounts of the blocked callers are recognised, as found so far: org=… and name=value",
	},
	{
		Name: "acknowledged", Class: DerivedField, InOrders: true, ReadOnly: true,
		Description: "orgs, or key:ID, that have acknowledged",
	},
	{
		Name: "needs", Class: DerivedField, InOrders: true, ReadOnly: true, // StandIn removes it for older gateways
		Description: "features that a gateway has to have for it; one without them enforces an equally strict or stricter form",
	},
	{
		Name: "pseudonym_key", Class: DerivedField, ReadOnly: true,
		Description: "id of the key that made the pseudonyms among its users",
	},
	{
		Name: "returned", Class: EffectField, InOrders: true, ReadOnly: true,
		standIn:     meaning{NeedsReturned, func(*Correction) bool { return false }, withoutReturned}, // see Correction.needs
		Description: "the stages in which a restoration has given access back, oldest first",
	},
	{
		Name: "reached_sessions", Class: DerivedField, InOrders: true, ReadOnly: true, presettable: true,
		standIn:     meaning{NeedsSessions, func(c *Correction) bool { return c.Scope.Sessions != nil }, withoutSessions},
		Description: "the sessions that it names and those that they started, as far as gateways have reported them",
	},
	{
		Name: "reached_more", Class: DerivedField, InOrders: true, ReadOnly: true, presettable: true, // see reached_sessions
		Description: "they have started more sessions than it can reach",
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
	for i := range fields {
		if f := &fields[i]; !f.InOrders {
			f.valueIn(&c).SetZero()
		}
	}
	c.Needs = c.needs()
	if c.Level() != 2 {
		c.AppliedAt = time.Time{}
	}
	return c
}

// fieldMeanings returns the features that gateways need in order to read the newer fields.
func fieldMeanings() []meaning {
	var all []meaning
	for i := range fields {
		if m := fields[i].standIn; m.name != "" {
			all = append(all, m)
		}
	}
	return all
}
