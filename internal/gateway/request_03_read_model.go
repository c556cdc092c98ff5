package gateway

import (
	"cmp"
	"net/http"
	"strconv"

	"andon/internal/gateway/catalog"
	"andon/internal/gateway/refusal"
	"andon/internal/wire"
	"andon/internal/wire/vertex"
	"andon/internal/wire/wires"
)

// accountAdvice ends the refusal of a request that needs the setting account: pass.
const accountAdvice = "The gateway's operator can allow the request by setting `account: pass` on the upstream. If that upstream " +
	"has a key, all callers then share the provider's account, and can read and delete each other's stored data."

// asked returns the model that the request asks for. It puts all others that the provider may
// use into c.others. A route that names no model goes to the provider's account; if it runs a
// model all the same, that may be any model served there.
func (x *exchange) asked(c *call) (*catalog.Model, *wire.Problem) {
	w := x.wr.Name()
	if p := x.around(); p != nil {
		return nil, p
	}
	var m *catalog.Model
	if x.env.Model == "" && x.rt.Servers != 0 {
		var p *wire.Problem
		if m, p = x.onlyModel(); p != nil {
			return nil, p
		}
	} else if x.env.Model != "" {
		m = x.findModel(x.env.Model)
		if x.probe != nil && x.probe.Evaluation != nil {
			m = x.evaluatedModel()
		}
		if m == nil || !x.reaches(m) {
			return nil, x.unreachedModel(x.env.Model, m)
		}
		if p := x.checkDestination(c, m); p != nil {
			return nil, p
		}
	} else {
		if m = x.catalog.FindAgent(x.env.Agent, w); m == nil {
			m = x.catalog.Accounts[w]
		}
		if m == nil {
			return nil, &wire.Problem{Status: http.StatusForbidden, Code: "account_route", Title: "Endpoint not allowed",
				Detail: "This gateway does not allow this request, because it goes to the provider's account and not to a model. " +
					accountAdvice}
		}
		switch x.rt.Op {
		case wire.OpModerate, wire.OpRun, wire.OpBatch, wire.OpFineTune, wire.OpRealtime, wire.OpGenerate, wire.OpEmbed, wire.OpTranscribe, wire.OpSpeech, wire.OpImage:
			for _, o := range x.catalog.Hosted {
				if o.Upstream == m.Upstream && o != m {
					c.others = append(c.others, o)
				}
			}
		}
	}
	if adapter := x.catalog.FindAdapter(m); adapter != nil {
		c.others = append(c.others, adapter)
	}
	x.env.Others = append(x.env.Others, x.r.Header[wires.ImageModelHeader]...)
	for _, name := range x.env.Others {
		if x.acceptProviderChoice(c, m, name) {
			continue
		}
		o := x.findModel(name)
		if o == nil || !o.Serves(w) || o.Upstream != m.Upstream || o.UpstreamModel != name {
			return nil, x.notBeside(m, name) // these names are sent unchanged: each must be the one that the provider knows
		}
		c.others = append(c.others, o)
	}
	return m, nil
}

// findModel returns the model that a name in this request means.
func (x *exchange) findModel(name string) *catalog.Model {
	return x.catalog.Find(x.wr.Name(), x.callersLocation(), name)
}

// callersLocation returns the location of Vertex AI that the request names, or "".
func (x *exchange) callersLocation() string {
	if x.wr.Name() != wires.Vertex {
		return ""
	}
	return vertex.Location(x.r.URL.EscapedPath())
}

// providersName returns the name by which the request to the provider names the model of this round.
func (x *exchange) providersName(c *call) string {
	if c.model.Endpoint == catalog.NoUpstream && c.model == c.asked {
		return x.env.Model // The other gateway routes by this name.
	}
	if x.rt.ModelIn == wire.ModelInBody {
		return vertex.ModelInBody(x.wr, c.model.UpstreamModel)
	}
	return c.model.UpstreamModel
}

// checkDestination returns why the gateway cannot send this request to m's provider, or nil if it can.
func (x *exchange) checkDestination(c *call, m *catalog.Model) *wire.Problem {
	switch location := x.callersLocation(); {
	case !m.Endpoint.IsIn(location):
		return &wire.Problem{Status: http.StatusBadRequest, Code: "wrong_location", Title: "Wrong location", Param: "location",
			Detail: "The request names the location " + strconv.Quote(refusal.Printable(location)) + ", but this gateway serves the model only in " +
				m.Endpoint.Location + ". It does not move data between regions, so set the client's location to " + m.Endpoint.Location + "."}
	case !c.can.Reroute: // Another gateway sends the request.
		return nil
	case m.Endpoint == catalog.NoUpstream:
		return missingUpstream(m)
	case x.wr.Name() == wires.Bedrock && wires.IsSigV4(first(x.r.Header["Authorization"])):
		return signedRequest()
	}
	return nil
}

func missingUpstream(m *catalog.Model) *wire.Problem {
	return &wire.Problem{Status: http.StatusNotFound, Code: "model_not_found", Title: "Unknown model", Param: "model",
		Detail: "This gateway has no upstream for the model " + strconv.Quote(m.Name) + ", and only checks its requests for another gateway or for agents. " +
			"Send the request to that gateway or to the provider, or ask the operator to add an upstream."}
}

func signedRequest() *wire.Problem {
	return &wire.Problem{Status: http.StatusUnauthorized, Code: "signed_request", Title: "AWS signature not accepted",
		Detail: "The request has an AWS signature, which only AWS can verify and which is not valid for another host. Put your API key for this " +
			"gateway in AWS_BEARER_TOKEN_BEDROCK. Most AWS SDKs send that token only to an https:// address."}
}

// Self-hosted servers have routes that hosted providers lack (wire.Route.Servers). Only a model whose upstream may be
// such a server takes a request on one of them, also as a fallback or as a pinned version.

// reaches reports whether the request's API and route lead to a model. LiteLLM translates between all APIs.
func (x *exchange) reaches(m *catalog.Model) bool {
	return x.guardrail != nil || m.Serves(x.wr.Name()) && m.Servers().Offers(x.rt.Servers) && !x.exceedsChatOnly(m)
}

// exceedsChatOnly reports whether a model serves only Chat Completions, and the request is for something else.
func (x *exchange) exceedsChatOnly(m *catalog.Model) bool {
	return m.IsChatOnly() && wires.NeedsMoreThanChat(&x.rt)
}

// unreachedModel refuses a request for a name that the request's route does not lead to. m is nil for an unknown name.
func (x *exchange) unreachedModel(name string, m *catalog.Model) *wire.Problem {
	p := unknownModel(name)
	switch quoted := strconv.Quote(refusal.Printable(name)); {
	case m != nil && x.exceedsChatOnly(m):
		p.Detail = "The model " + quoted + " is not offered through this API, because its upstream serves only Chat Completions. " +
			"Use /v1/chat/completions, because the gateway does not translate between APIs."
	case m != nil && m.Serves(x.wr.Name()):
		p.Detail = "The server behind the model " + quoted + " does not have the route " + refusal.Printable(x.r.URL.Path) + x.serverAdvice()
	case m != nil:
		p.Detail = "The model " + quoted + " is not offered through this API, because its upstream has the setting wire: " + m.Wire +
			". Use that API, because the gateway does not translate between APIs."
	case wires.IsCloud(x.wr.Name()): // The gateway lists no models on these APIs.
		p.Detail = "The model " + quoted + " is not offered through this API. Check the model's ID, or ask the gateway's operator which models you can use."
	}
	return p
}

// onlyModel returns the model for a request to a self-hosted server that names none, as is usual for llama.cpp.
func (x *exchange) onlyModel() (only *catalog.Model, p *wire.Problem) {
	for _, m := range x.catalog.Models {
		if !x.reaches(m) {
			continue
		}
		if only != nil {
			return nil, wire.MissingModel()
		}
		only = m
	}
	if only == nil {
		return nil, wire.MissingModel()
	}
	return only, nil
}

// findWrongRegion returns why one of the model IDs that the provider would get is of another region, or nil.
func (c *call) findWrongRegion() *wire.Problem {
	p := c.model.WrongRegion
	for _, other := range c.others {
		p = cmp.Or(p, other.WrongRegion)
	}
	return p
}

// refuseUnsent refuses an admitted call before it is sent. It returns what forward returns.
func (x *exchange) refuseUnsent(c *call, p *wire.Problem) bool {
	if !c.state.CompareAndSwap(running, done) {
		return false
	}
	x.tally.unused = true
	x.fail(p)
	return true
}

func unknownModel(name string) *wire.Problem {
	return &wire.Problem{Status: http.StatusNotFound, Code: "model_not_found", Title: "Unknown model", Param: "model",
		Detail: "The model " + strconv.Quote(refusal.Printable(name)) + " is not offered through this API. Check the name against the list of models, for example with GET /v1/models."}
}

// notBeside explains why a request to m cannot name this model: names in the body are sent to
// the provider unchanged.
func (x *exchange) notBeside(m *catalog.Model, name string) *wire.Problem {
	p, o := unknownModel(name), x.findModel(name)
	if o == nil || !o.Serves(x.wr.Name()) {
		return p
	}
	quoted := strconv.Quote(refusal.Printable(name))
	switch {
	case o.Upstream == m.Upstream:
		p.Detail = "The provider knows the model " + quoted + " as " + strconv.Quote(o.UpstreamModel) + ". Use that name, because the gateway does not translate model names in this kind of request."
	case m.IsAccount:
		p.Detail = "The model " + quoted + " cannot be used here, because this gateway sends files, batches and other account requests to a different provider. " +
			"Use another model, or ask the gateway's operator to make its provider the first upstream with `account: pass`."
	default:
		p.Detail = "The models " + quoted + " and " + strconv.Quote(m.Name) + " have different providers, and a request can go to only one. Use models of the same provider."
	}
	return p
}
