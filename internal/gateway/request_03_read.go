package gateway

import (
	"cmp"
	"errors"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"andon/internal/gateway/catalog"
	"andon/internal/gateway/clean"
	"andon/internal/gateway/encoded"
	"andon/internal/gateway/intake"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/sysprompt"
	"andon/internal/lib/jsonlimit"
	"andon/internal/wire"
	"andon/internal/wire/bedrock"
	"andon/order"
)

// receive reads the request and finds the model that it asks for. unserved is the result of findRoute.
func (x *exchange) receive(c *call, unserved *wire.Problem) (*catalog.Model, *wire.Problem) {
	if p := cmp.Or(x.read(), unserved); p != nil {
		return nil, p
	}
	x.received = time.Since(c.began)
	if p := x.understand(); p != nil {
		return nil, p
	}
	account, p := x.openStoredIDs(c)
	if p != nil || account != nil {
		return account, cmp.Or(p, x.refuseForeignID(account))
	}
	x.modelHash = xxhash.Sum64String(x.env.Model)
	if x.env.Runs {
		x.rt.Op = wire.OpRun
		c.route = x.rt
	}
	m, p := x.asked(c)
	if p == nil || p.Code == "account_route" {
		p = cmp.Or(x.refuseForeignID(m), p)
	}
	return m, p
}

// read reads the whole body into x.body, decompressed.
func (x *exchange) read() *wire.Problem {
	if x.rt.Frames {
		x.chooseVendor()
	}
	if p := x.readable(x.r.Header["Content-Type"]); p != nil {
		return p
	}
	isPacked, p := encoded.Check(x.r, x.w)
	if p != nil {
		return p
	}
	in := intake.Reader{Writer: x.w, Request: x.r, Claim: &x.claim, Limit: int(x.g.cfg.MaxBody), Gate: x}
	spare := cap(x.body)
	if x.rt.Upgrade { // A realtime session would keep an earlier request's buffers for as long as it runs.
		x.body = nil
		x.rewrite.body = nil
	}
	if isPacked {
		p = x.readPacked(&in)
	} else {
		p = x.readPlain(&in)
	}
	if cap(x.body) < spare { // The earlier request's buffer was dropped, and these lists still point into it.
		x.env = wire.Envelope{}
		x.env.Reset()
	}
	x.bodyBytes = cap(x.body) + cap(x.rewrite.body) + in.MeasureCopyRoom()
	x.claim.Admit()
	return p
}

// readPlain reads a body that is not compressed.
func (x *exchange) readPlain(in *intake.Reader) *wire.Problem {
	if spare := cap(x.rewrite.body); spare > 0 && !x.claim.GrowIfIdle(spare) {
		x.rewrite.body = nil
	}
	spare := x.body
	x.body = nil // The reader drops it if memory is short.
	var err error
	in.RoomForCopy = !x.isBehindEnvoy()
	x.body, err = in.Read(spare)
	if err != nil {
		return x.describeReadError(err, brokenBody())
	}
	return nil
}

// readPacked reads a compressed body into the buffer for rewrites, which is not needed yet, and decompresses it.
func (x *exchange) readPacked(in *intake.Reader) *wire.Problem {
	spare := x.body
	x.body = nil
	if !x.claim.GrowIfIdle(cap(spare)) {
		spare = nil
	}
	packed := x.rewrite.body
	x.rewrite.body = nil
	packed, err := in.Read(packed)
	x.claim.Shrink(cap(spare)) // Decompress claims it again.
	if err == nil {
		x.body, err = in.Decompress(packed, spare)
	}
	if err != nil {
		return x.describeReadError(err, encoded.Broken(x.r))
	}
	x.rewrite.body = keep(packed)
	x.claim.Shrink(cap(packed) - cap(x.rewrite.body))
	return nil
}

// describeReadError returns the problem for an error of package intake, and broken for any other error.
func (x *exchange) describeReadError(err error, broken *wire.Problem) *wire.Problem {
	switch {
	case errors.Is(err, intake.ErrTooLarge):
		return tooLarge("exceeds " + strconv.FormatInt(int64(x.g.cfg.MaxBody), 10) + " bytes. Send a smaller request.")
	case errors.Is(err, intake.ErrRatio):
		return tooLarge("decompresses to more than " + strconv.Itoa(encoded.MostRatio) + " times its size. Send it without Content-Encoding.")
	case errors.Is(err, intake.ErrOverloaded):
		return overloaded()
	case errors.Is(err, intake.ErrUnwanted):
		return unreadBody()
	}
	return broken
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

// tooManyValues returns the problem for an error of package jsonlimit.
func tooManyValues(err error) *wire.Problem {
	return tooLarge("has " + err.Error() + ". Send a smaller request.")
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
		err = jsonlimit.ModelRequest.Check(x.body)
		if err != nil {
			x.env.Reset()
			return tooManyValues(err)
		}
		if !x.reserveParsing() {
			x.env.Reset()
			return overloaded()
		}
		err = x.parseJSON()
	}
	if !x.countParsed() {
		x.env = wire.Envelope{}
		x.env.Reset()
		return overloaded()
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

// parsedHistories remembers the parts of conversations that each API key has sent before.
var parsedHistories = clean.NewCache()

// parseJSON parses a JSON body into x.env, and skips the messages that an agent only repeats.
func (x *exchange) parseJSON() error {
	if from := x.call.caller; from != nil && x.rt.Op == wire.OpGenerate {
		x.env.History = parsedHistories.OpenHistory(clean.Caller{Org: from.Org, Key: from.Key}, &x.rt, len(x.body))
	}
	err := x.wr.Read(x.rt, x.body, &x.env)
	x.env.History = nil
	return err
}

// chooseVendor sets the vendor whose reader gets the body. The model's entry decides, because the path may hold an
// alias, and a caller must not be able to choose how its body is read.
func (x *exchange) chooseVendor() {
	if m := x.findModel(x.rt.Model); m != nil {
		bedrock.SetVendor(&x.rt, m.UpstreamModel, m.SameAs)
		x.call.route = x.rt
	}
}

// isCurlForOllama reports whether a request has the content type that curl sends by default. Ollama reads such a body
// as JSON, and all examples in its manual rely on that. A form in a web page sends the same type, but with an Origin.
func (x *exchange) isCurlForOllama(contentTypes []string) bool {
	return x.rt.Servers == wire.OnOllama && x.r.Header["Origin"] == nil &&
		len(contentTypes) == 1 && contentTypes[0] == "application/x-www-form-urlencoded"
}

// replaceBody replaces the call's body and parses it. The exchange takes over the memory of body.
func (x *exchange) replaceBody(body []byte) error {
	x.body = body
	if err := x.wr.Read(x.rt, x.body, &x.env); err != nil {
		return err
	}
	if x.env.Model == "" {
		x.env.Model = x.rt.Model
	}
	return nil
}

// samplePrompt offers a request, as the application sent it, to the detection of changed prompts.
func (x *exchange) samplePrompt(c *call, m *catalog.Model) {
	if x.rt.Op == wire.OpGenerate && !m.IsAccount && !c.caller.IsSigned {
		from := sysprompt.Source{Model: m.Name, Key: order.NameSender(c.caller.Org, c.caller.Key), API: x.rt.API}
		x.systemPrompt = x.g.promptChanges.Offer(from, x.body, &x.env, c.began)
	}
}
