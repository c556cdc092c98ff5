package legalorder

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/newparams"
	"andon/internal/lib/field"
)

// Bounds of an order, in bytes, and of the number of its demands beyond the scope.
const (
	MaxText   = 256 << 10
	MaxLine   = 500
	MaxBeyond = 20
)

// Check fills in the defaults of a new order, and returns its first fault as an *api.Problem. The
// deadline may have passed. What the order demands is checked as a correction: see Correction.
func Check(x *api.NewLegalOrder, now time.Time) error {
	type text struct {
		name, value, needed string
		wrong               string
	}
	texts := []text{
		{"issuer", x.Issuer, "the court or authority that issued it", field.Name(x.Issuer, MaxLine)},
		{"reference", x.Reference, "", field.Name(x.Reference, MaxLine)},
		{"basis", x.Basis, "the law that it relies on", field.Name(x.Basis, MaxLine)},
		{"text", x.Text, "its text", field.Text(x.Text, MaxText)},
		{"cite", x.Cite, "", field.Name(x.Cite, correction.MaxPublicBytes)},
	}
	for i, demand := range x.Beyond {
		texts = append(texts, text{fmt.Sprintf("beyond[%d]", i), demand, "a description of each extra requirement", field.Name(demand, MaxLine)})
	}
	for _, t := range texts {
		if t.needed != "" && strings.TrimSpace(t.value) == "" {
			return api.BadField(t.name, "To record a legal order, provide "+t.needed+".")
		} else if t.wrong != "" {
			return api.BadField(t.name, t.wrong)
		}
	}
	switch sum, err := hex.DecodeString(x.Document); {
	case x.Document != "" && (err != nil || len(sum) != 32):
		return api.BadField("document", "The document must be given as its SHA-256 hash, in 64 hexadecimal digits.")
	case len(x.Beyond) > MaxBeyond:
		return api.BadField("beyond", fmt.Sprintf("The legal order lists %d extra requirements, but the limit is %d. Combine some of them.", len(x.Beyond), MaxBeyond))
	case x.Deadline.IsZero():
		return api.BadField("deadline", "To record a legal order, provide the deadline for complying with it.")
	case !x.Until.IsZero() && (!x.Until.After(x.Deadline) || !x.Until.After(now)):
		return api.BadField("until", "The end of the legal order must be in the future and after its deadline.")
	}
	x.Deadline, x.Until, x.Cite = x.Deadline.UTC(), x.Until.UTC(), cmp.Or(x.Cite, Title(&x.LegalOrderTerms))
	if x.Kind = cmp.Or(x.Kind, correction.Access); x.Kind == correction.Access {
		x.Params.Mode = cmp.Or(x.Params.Mode, "block")
	}
	return newparams.Complete(&x.Params)
}

// reviewAfter is when operators look again at a correction whose order has no end.
const reviewAfter = 90 * 24 * time.Hour

// Correction returns the correction that carries out an order. It shares slices with the order.
func (b *Recorded) Correction(how api.Comply, now time.Time) correction.Correction {
	c := correction.Correction{Kind: b.Kind, Params: b.Params, Scope: b.Scope, Except: b.Except, ExpiresAt: b.Until,
		LegalOrder: b.Cite, Reason: "legal order " + b.ID + " from " + Title(&b.LegalOrderTerms)}
	c.Scope.Unknown = cmp.Or(how.Unknown, c.Scope.Unknown)
	if c.Kind == correction.Stop {
		c.Fallback = correction.NoFallback // the order names no other model
	}
	begins := now
	if how.AtDeadline && b.Deadline.After(now) {
		c.StartsAt, begins = b.Deadline, b.Deadline
	}
	if b.Until.IsZero() {
		c.ReviewBy = begins.Add(reviewAfter)
	}
	return c
}
