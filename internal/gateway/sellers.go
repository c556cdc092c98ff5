package gateway

import (
	"net/http"
	"strconv"

	"andon/internal/gateway/catalog"
	"andon/internal/gateway/refusal"
	"andon/internal/wire"
	"andon/internal/wire/vertex"
	"andon/internal/wire/wires"
)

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
		Detail: "This gateway has no upstream for the model " + strconv.Quote(m.Name) + ", and only checks its requests for another gateway. " +
			"Send the request to that gateway, or ask the operator to add an upstream."}
}

func signedRequest() *wire.Problem {
	return &wire.Problem{Status: http.StatusUnauthorized, Code: "signed_request", Title: "AWS signature not accepted",
		Detail: "The request has an AWS signature, which only AWS can verify and which is not valid for another host. Put your API key for this " +
			"gateway in AWS_BEARER_TOKEN_BEDROCK. Most AWS SDKs send that token only to an https:// address."}
}
