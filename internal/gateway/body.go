package gateway

import (
	"errors"
	"io"
	"mime"
	"net/http"
	"strconv"
	"strings"

	"andon/internal/gateway/catalog"
	"andon/internal/gateway/encoded"
	"andon/internal/gateway/refusal"
	"andon/internal/wire"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/wires"
)

// read reads the whole body into x.body, decompressed.
func (x *exchange) read() *wire.Problem {
	if x.rt.Frames {
		x.chooseVendor()
	}
	if p := x.readable(x.r.Header["Content-Type"]); p != nil {
		return p
	}
	limit := int64(x.g.cfg.MaxBody)
	n := x.r.ContentLength
	if n > limit {
		return tooLarge("exceeds " + strconv.FormatInt(limit, 10) + " bytes. Send a smaller request.")
	}
	packed, p := encoded.Open(x.r, x.w)
	if p != nil {
		return p
	}
	from := io.Reader(x.r.Body)
	if packed != nil {
		defer packed.Close()
		from, n = packed, -1
	}
	if n >= 0 && (n <= keepBytes || n <= int64(cap(x.body))) {
		if int64(cap(x.body)) < n {
			x.body = make([]byte, n, n+n/8)
		}
		x.body = x.body[:n]
		if _, err := io.ReadFull(x.r.Body, x.body); err != nil {
			return brokenBody()
		}
		return nil
	}
	// A client that announces a large body gets memory only as the bytes arrive.
	x.body = x.body[:0]
	for {
		if len(x.body) == cap(x.body) {
			x.body = append(x.body, make([]byte, max(4096, len(x.body)))...)[:len(x.body)]
		}
		k, err := from.Read(x.body[len(x.body):cap(x.body)])
		x.body = x.body[:len(x.body)+k]
		if int64(len(x.body)) > limit {
			return tooLarge("exceeds " + strconv.FormatInt(limit, 10) + " bytes. Send a smaller request.")
		}
		if packed != nil && !packed.Bounded(len(x.body)) {
			return tooLarge("decompresses to more than " + strconv.Itoa(encoded.MostRatio) + " times its size. Send it without Content-Encoding.")
		}
		if err == io.EOF {
			return nil
		}
		if err != nil && packed != nil {
			return packed.Broken()
		}
		if err != nil {
			return brokenBody()
		}
	}
}

// readable refuses content types that the route does not take, and those that would be read
// differently from how they are declared.
func (x *exchange) readable(given []string) *wire.Problem {
	if len(given) == 1 && given[0] == "application/json" && (x.rt.Body == wire.BodyJSON || x.rt.Body == wire.BodyEither) {
		return nil
	}
	if (x.rt.Body == wire.BodyAny || bedrock.IsUnreadable(x.rt)) && len(given) <= 1 || x.isCurlForOllama(given) {
		return nil
	}
	allowed := "application/json in UTF-8"
	switch x.rt.Body {
	case wire.BodyForm:
		allowed = "multipart/form-data"
	case wire.BodyEither:
		allowed += ", or multipart/form-data"
	}
	fine := len(given) == 0 && x.rt.Body != wire.BodyForm
	if len(given) == 1 {
		kind, params, err := mime.ParseMediaType(given[0])
		charset := strings.ToLower(params["charset"])
		form := kind == "multipart/form-data" && (x.rt.Body == wire.BodyForm || x.rt.Body == wire.BodyEither)
		fine = err == nil && (form || x.rt.Body == wire.BodyNone || kind == "application/json" && x.rt.Body != wire.BodyForm && (charset == "" || charset == "utf-8"))
	}
	if fine {
		return nil
	}
	return &wire.Problem{Status: http.StatusUnsupportedMediaType, Code: "content_type", Title: "Unsupported content type", Param: "content-type",
		Detail: "This endpoint does not support the content type " + strconv.Quote(refusal.Printable(strings.Join(given, ", "))) + ". Send " + allowed + "."}
}

func tooLarge(why string) *wire.Problem {
	return &wire.Problem{Status: http.StatusRequestEntityTooLarge, Code: "body_too_large", Title: "Body too large", Detail: "The request body " + why}
}

func brokenBody() *wire.Problem {
	return &wire.Problem{Status: http.StatusBadRequest, Code: "broken_body", Title: "Incomplete request body", Detail: "The request body ended before its declared length. Send the request again."}
}

// understand parses the body into x.env, which holds what the request is decided by.
func (x *exchange) understand() *wire.Problem {
	var err error
	kind := x.r.Header.Get("Content-Type")
	switch {
	case x.rt.Body == wire.BodyAny:
		x.env.Reset()
	case x.rt.Body == wire.BodyNone:
		x.env.Reset()
		if s := strings.TrimSpace(string(x.body[:min(len(x.body), 64)])); s != "" && s != "{}" {
			return &wire.Problem{Status: http.StatusBadRequest, Code: "unexpected_body", Title: "Unexpected body", Detail: "This endpoint does not accept a request body. Send the request without one."}
		}
	case wire.IsForm(kind) && !x.rt.Frames:
		err = wire.ReadForm(x.rt, kind, x.body, &x.env)
	default:
		err = x.wr.Read(x.rt, x.body, &x.env)
	}
	if err != nil {
		var p *wire.Problem
		if errors.As(err, &p) {
			return p
		}
		return &wire.Problem{Status: http.StatusBadRequest, Code: "invalid_request", Title: "Invalid request", Detail: err.Error()}
	}
	if x.env.Model == "" && x.rt.Model != "" {
		x.env.Model = x.rt.Model
	}
	return nil
}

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
		if m = x.findModel(x.env.Model); x.probe != nil && x.probe.Evaluation != nil {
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
