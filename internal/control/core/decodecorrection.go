package core

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
	"andon/correction"
	"andon/internal/control/entry"
)

// DecodeCorrection reads a correction, and returns it with the hash of the canonical JSON
// that was sent. Time spans in it count from now.
func (cl *Call) DecodeCorrection(now time.Time) (correction.Correction, string, error) {
	data, err := cl.Body()
	if err == nil {
		// It is not part of the hash, so a retry with the same idempotency key can leave it out.
		data, err = takeOption(data, "accept_older", &cl.AcceptOlder, "true or false")
	}
	if err != nil {
		return correction.Correction{}, "", err
	}
	written, err := instants(data, now)
	if err == nil {
		written, err = takeOption(written, "instead_of", &cl.InsteadOf, "the ID of a spend limit")
	}
	if err != nil {
		return correction.Correction{}, "", err
	}
	cor, err := correction.Parse(written)
	if err != nil {
		return cor, "", err
	}
	v := jsontext.Value(data)
	if err := v.Canonicalize(); err != nil { // cannot fail: Parse has read it
		return cor, "", api.NewProblem("invalid_json", err.Error())
	}
	sum := sha256.Sum256(v)
	return cor, hex.EncodeToString(sum[:]), nil
}

// Idempotency reads the Idempotency-Key header; nil if there is none. request is the hash
// of the request.
func (cl *Call) Idempotency(request string) (*entry.Idempotency, error) {
	values := cl.R.Header.Values("Idempotency-Key")
	if len(values) == 0 {
		return nil, nil
	}
	key := values[0]
	if len(values) > 1 || key == "" || len(key) > 255 || strings.ContainsFunc(key, func(r rune) bool { return r < ' ' || r > '~' }) {
		p := api.NewProblem("invalid_header", "The Idempotency-Key header must appear once and contain 1 to 255 printable ASCII characters.")
		p.Field = "Idempotency-Key"
		return nil, p
	}
	return &entry.Idempotency{Key: key, Request: request}, nil
}

// instants replaces the time spans in a correction's JSON by points in time, so that later
// code only handles those: "for" (from the start) becomes expires_at; start_in, review_in
// and acknowledge_in (from now) become starts_at, review_by and params.acknowledge_by. The
// server does this because clients' clocks may be hours off. Data that is not an object or
// has no spans is returned unchanged.
func instants(data []byte, now time.Time) ([]byte, error) {
	var body map[string]jsontext.Value
	if json.Unmarshal(data, &body) != nil {
		return data, nil // correction.Parse reports what is wrong
	}
	begins := now
	var params map[string]jsontext.Value
	changed := false
	for _, s := range []struct {
		name, field string
		in          *map[string]jsontext.Value
	}{{"start_in", "starts_at", &body}, {"for", "expires_at", &body}, {"review_in", "review_by", &body}, {"acknowledge_in", "acknowledge_by", &params}} {
		text, given := body[s.name]
		if s.name == "for" {
			if at := body["starts_at"]; at != nil && json.Unmarshal(at, &begins) != nil {
				return data, nil
			}
		}
		if !given {
			continue
		}
		var d correction.Duration
		if err := json.Unmarshal(text, &d); err != nil || d <= 0 {
			return nil, api.BadField(s.name, "The value must be a positive duration, such as 90s, 15m, 2h or 7d.")
		}
		field := s.field
		if s.in == &params {
			if p := body["params"]; p != nil && json.Unmarshal(p, &params) != nil {
				return data, nil
			}
			field = "params." + field
		}
		if (*s.in)[s.field] != nil {
			return nil, api.BadField(s.name, "The fields "+s.name+" and "+field+" set the same time. Use only one of them.")
		}
		from := now
		if s.name == "for" {
			from = begins
		}
		at, err := json.Marshal(from.Add(time.Duration(d)).UTC())
		if err != nil {
			return nil, api.BadField(s.name, "The duration ends too far in the future. Use a shorter duration.")
		}
		if *s.in == nil {
			*s.in = map[string]jsontext.Value{}
		}
		(*s.in)[s.field] = at
		delete(body, s.name)
		changed = true
	}
	if !changed {
		return data, nil
	}
	if params != nil {
		text, err := json.Marshal(params)
		if err != nil {
			return nil, err
		}
		body["params"] = text
	}
	return json.Marshal(body)
}
