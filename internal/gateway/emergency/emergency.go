// Package emergency serves the endpoint at which a gateway takes signed emergency orders without its control plane.
//
// The order is active before the answer is sent. No control plane has checked it, so the answer tells the operator what
// it does not achieve at this gateway: names that match no model or caller, fallbacks and listed snapshots that still
// serve, and restrictions that the gateway's endpoints cannot enforce.
package emergency

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/ruleset"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// Gateway is the gateway that takes the orders.
type Gateway interface {
	Catalog() *catalog.Catalog
	Ruleset() *ruleset.Ruleset // nil: it has no policy yet
	Channel() effect.Channel   // of its most capable endpoint
	Endpoints() (mode string, endpoints []order.Endpoint)
}

// Handler takes the emergency orders of one gateway. All its fields are required.
type Handler struct {
	Name       string // of the gateway
	IssuesKeys bool   // it identifies callers by their API keys
	Gateway    Gateway
	Agent      *follow.Agent

	ListIssuers func() []order.Issuer // returns the issuers whose tokens it accepts
}

// Answer says what an emergency order has done at one gateway.
type Answer struct {
	ID          string     `json:"id"`
	Gateway     string     `json:"gateway"`
	Corrections []string   `json:"corrections"`
	Cut         int        `json:"cut"`
	Kept        bool       `json:"kept"`                     // it is on disk, and survives a restart of this gateway
	Unknown     []string   `json:"unknown_models,omitempty"` // the names in it that lead to no model of this gateway
	Instead     []Fallback `json:"instead,omitempty"`
	Warnings    []string   `json:"warnings,omitempty"`

	Gaps     []string `json:"gaps"`     // how this gateway departs from the order
	Enforces bool     `json:"enforces"` // false: the gateway refuses no requests at all
}

// Fallback names the model that serves the callers of a refused one.
type Fallback struct {
	Model string `json:"model"`
	By    string `json:"by"`
}

// ServeHTTP takes the signed order in the request's body.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	received := time.Now()
	signed, err := io.ReadAll(http.MaxBytesReader(w, r.Body, follow.MaxEmergency))
	if err != nil {
		writeProblem(w, http.StatusRequestEntityTooLarge, "body_too_large", "The emergency order is larger than 1 MiB. Split it into smaller orders.")
		return
	}
	answer, err := h.Obey(r.Context(), signed, received)
	if err != nil {
		status, code := classifyError(err)
		writeProblem(w, status, code, err.Error())
		return
	}
	w.Header().Set("Content-Type", "application/json")
	json.MarshalWrite(w, answer)
}

func classifyError(err error) (status int, code string) {
	switch {
	case errors.Is(err, order.ErrSignature):
		return http.StatusForbidden, "bad_signature"
	case errors.Is(err, order.ErrMalformed):
		return http.StatusUnprocessableEntity, "malformed"
	case errors.Is(err, order.ErrExpired):
		return http.StatusGone, "expired"
	case errors.Is(err, order.ErrAdopted):
		return http.StatusConflict, "adopted"
	case errors.Is(err, order.ErrForged):
		return http.StatusConflict, "id_in_use"
	}
	return http.StatusInternalServerError, "internal"
}

type problem struct {
	Type   string `json:"type"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	Code   string `json:"code"`
	Detail string `json:"detail"`
}

func writeProblem(w http.ResponseWriter, status int, code, detail string) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	json.MarshalWrite(w, problem{Type: "about:blank", Title: http.StatusText(status), Status: status, Code: code, Detail: detail})
}

// Obey verifies and enforces a signed order. An order that is active but not on disk is no error.
func (h *Handler) Obey(ctx context.Context, signed []byte, received time.Time) (*Answer, error) {
	e, cut, err := h.Agent.Emergency(ctx, signed, received)
	if err != nil && !errors.Is(err, order.ErrNotKept) {
		return nil, err
	}
	a := h.assessOrder(e)
	a.Cut = cut
	a.Kept = err == nil
	return a, nil
}

// ListWarnings says which names of an active order match nothing at this gateway, and what the gateway cannot enforce.
func (h *Handler) ListWarnings(e order.Emergency) []string {
	a := h.assessOrder(e)
	unknown := slicesx.Map(a.Unknown, func(name string) string {
		return fmt.Sprintf("The emergency order has no effect on %q, because this gateway has no such model, version or alias. Check the spelling.", name)
	})
	return slices.Concat(unknown, a.Warnings, a.Gaps)
}

// assessOrder compares an active order with this gateway's models, API keys and endpoints.
func (h *Handler) assessOrder(e order.Emergency) *Answer {
	a := &Answer{ID: e.ID, Gateway: h.Name, Corrections: []string{}}
	k := h.Gateway.Catalog()
	for _, c := range correction.DropDoubles(e.Corrections) {
		a.Corrections = append(a.Corrections, c.ID)
		a.addUnknownModels(k, &c)
	}
	mode, endpoints := h.Gateway.Endpoints()
	abilities := effect.Gateway{Name: h.Name, Observes: mode == order.ModeObserve, Endpoints: endpoints, Models: k.ListNames()}
	a.Enforces = abilities.CanRefuse()
	active := h.Gateway.Ruleset()
	for _, c := range k.ResolveEmergency(e).Corrections {
		if active != nil { // Otherwise the gateway serves nobody yet, and knows no keys.
			a.addFallbacks(k, active.Policy, h.Gateway.Channel(), &c)
		}
		if active != nil && h.IssuesKeys {
			a.addUnknownCallers(active.Keys.All(), new(withoutTokenValues(c.Scope, h.ListIssuers())))
		}
		if gap := abilities.FindGap(&c); gap.Missing != nil {
			a.Gaps = slicesx.AppendUnique(a.Gaps, gap.Text)
		}
	}
	return a
}

func (a *Answer) addUnknownModels(k *catalog.Catalog, c *correction.Correction) {
	for _, name := range c.Scope.Models {
		if k.IsReachedBy(c, name) || slices.Contains(a.Unknown, name) {
			continue
		}
		a.Unknown = append(a.Unknown, name)
		if meant := k.SuggestName(name); meant != "" {
			a.Warnings = append(a.Warnings, fmt.Sprintf("This gateway has no model named %q. Did you mean %q?", name, meant))
		}
	}
}

// addFallbacks adds the models that serve the callers whom a correction of the policy refuses.
func (a *Answer) addFallbacks(k *catalog.Catalog, policy *correction.Policy, channel effect.Channel, c *correction.Correction) {
	world := effect.World{Policy: policy, Models: k.Evaluated, Now: correction.At(time.Now())}
	isThis := func(r *correction.Rule) bool { return r.Correction.ID == c.ID }
	for _, m := range k.Models {
		versions := c.Scope.Versions
		if m.Base != "" || len(versions) == 0 {
			versions = []string{m.Version}
		}
		for _, version := range versions {
			route := effect.NewRoute(m.Facts().AtVersion(version), channel.Constraints())
			trial := effect.Trial{Request: ruleset.SampleRequest(&c.Scope)}
			isRefused := false
			last := world.Resolve(&route, &trial, func(step effect.Step) {
				if route.Fallbacks() == 0 && slices.ContainsFunc(step.Refused, isThis) {
					isRefused = true
				}
			})
			if isRefused && last.Kind == effect.Serve {
				a.Instead = slicesx.AppendUnique(a.Instead, Fallback{Model: m.Name, By: route.Model.Name})
			}
		}
	}
}

// addNamesakes warns of the listed snapshots and fine-tunes of a stopped model that its callers can still get.

// withoutTokenValues returns a scope without the values that a caller can get from a token.
func withoutTokenValues(s correction.Scope, issuers []order.Issuer) correction.Scope {
	for _, issuer := range issuers {
		s.Orgs = slices.DeleteFunc(slices.Clone(s.Orgs), issuer.HasOrg)
		s.Keys = slices.DeleteFunc(slices.Clone(s.Keys), issuer.HasKey)
		s.Attributes = slices.DeleteFunc(slices.Clone(s.Attributes), issuer.HasAttribute)
		if issuer.HasTiers {
			s.Tiers = nil
		}
	}
	return s
}

// addUnknownCallers warns of the values in a scope that no API key has.
func (a *Answer) addUnknownCallers(keys iter.Seq[*order.Key], s *correction.Scope) {
	check := func(what string, values []string, valuesOf func(*order.Key) []string) {
		if len(values) == 0 {
			return
		}
		var issued []string
		for key := range keys {
			issued = append(issued, valuesOf(key)...)
		}
		issued = slicesx.SortUnique(issued)
		for _, value := range values {
			if slices.Contains(issued, value) {
				continue
			}
			text := fmt.Sprintf("No API key was issued %s %q, so that value matches no caller.", what, value)
			if meant := correction.Nearest(value, issued); meant != "" {
				text += fmt.Sprintf(" Did you mean %q?", meant)
			}
			a.Warnings = append(a.Warnings, text)
		}
	}
	check("to organization", s.Orgs, func(k *order.Key) []string { return []string{k.Org} })
	check("with tier", s.Tiers, func(k *order.Key) []string { return []string{k.Tier} })
	check("with attribute", s.Attributes, func(k *order.Key) []string { return k.Attributes })
	check("with ID", s.Keys, func(k *order.Key) []string { return []string{k.ID} })
}
