// Package preview predicts the effect of a correction before it is applied: whom it would
// affect, by what gateways have recorded, and what is probably a mistake. It changes
// nothing.
package preview

import (
	"andon/api"
	"andon/api/openapi"
	"andon/internal/control/core"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/execution/sessions"
	"andon/internal/control/platform/fleet"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet    *fleet.Service
	lists    *namedlist.Service
	sessions *sessions.Service
	bypasses bypassCache
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, lists *namedlist.Service, sessions *sessions.Service) *Service {
	return &Service{Core: c, fleet: fleet, lists: lists, sessions: sessions}
}

// Module returns the package's routes.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Get("/api/v1/explain", "correction.read", c.getExplanation).
				Doc("explainCaller", "Explain how the active corrections affect a caller on each model", "Andon adds what it knows from the caller's API keys to the values that you give. If the result depends on other values, the response names them.").
				Query("org", "the caller's organization").Query("user", "end user").Query("key", "ID of the caller's API key").Query("tier", "tier").Query("surface", "surface").
				Query("session", "ID of an agent session").Query("ip", "address").Query("country", "two-letter country code").With(openapi.Param{Name: "attribute", In: "query", Text: "verified attribute, name=value", Many: true}).
				With(openapi.Param{Name: "use_case", In: "query", Text: "use case that the requests declare", Many: true}).
				With(openapi.Param{Name: "model", In: "query", Text: "model; default: all", Many: true}).Gives(200, api.Explanation{}),
		},
	}
}
