package core

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/ops"
)

// A command is answered once it is durable; gateways enforce it some milliseconds later. A
// client that cannot risk a call in between sends wait: the answer then comes when every
// live gateway enforces the command, or when the time is over. The effect in the answer
// tells which.

// MaxCommandWait bounds wait. The server allows a minute for an answer.
const MaxCommandWait = 30 * time.Second

// WaitKey is the context key for commands that wait for gateways; its value is the
// deadline, a time.Time.
type WaitKey struct{}

// WaitOption moves the parameter wait, or the preference of RFC 7240, from the request into
// its context.
func (cl *Call) WaitOption(rt *Route) error {
	if !rt.AcceptsWait {
		return nil
	}
	q := cl.R.URL.Query()
	var wait time.Duration
	switch values := q["wait"]; {
	case len(values) > 1:
		return BadQuery("wait", "The query parameter wait appears more than once. Send it only once.")
	case len(values) == 1:
		var ok bool
		if wait, ok = parseWait(values[0]); !ok || wait > MaxCommandWait {
			return BadQuery("wait", strconv.Quote(api.Short(values[0]))+" is not valid. Use a duration of at most "+correction.Duration(MaxCommandWait).String()+", such as 5s.")
		}
		address := *cl.R.URL
		q.Del("wait")
		address.RawQuery = q.Encode()
		cl.R = cl.R.WithContext(cl.R.Context()) // a copy
		cl.R.URL = &address
	default:
		if wait = preferredWait(cl.R.Header); wait > 0 {
			cl.W.Header().Set("Preference-Applied", "wait="+Seconds(wait))
		}
	}
	if wait > 0 {
		cl.R = cl.R.WithContext(context.WithValue(cl.R.Context(), WaitKey{}, time.Now().Add(wait)))
	}
	return nil
}

// parseWait reads a time span such as "5s", or a number of seconds as in RFC 7240.
func parseWait(text string) (time.Duration, bool) {
	if n, err := strconv.ParseUint(text, 10, 16); err == nil {
		return time.Duration(n) * time.Second, true
	}
	d, err := correction.ParseDuration(text)
	return time.Duration(d), err == nil && d >= 0
}

// preferredWait returns the wait of the Prefer header, at most MaxCommandWait. Values that
// cannot be read are ignored, since it is only a preference.
func preferredWait(h http.Header) time.Duration {
	for _, line := range h.Values("Prefer") {
		for p := range strings.SplitSeq(line, ",") {
			p, _, _ = strings.Cut(p, ";")
			name, value, _ := strings.Cut(p, "=")
			if strings.EqualFold(strings.TrimSpace(name), "wait") {
				n, _ := strconv.ParseUint(strings.Trim(strings.TrimSpace(value), `"`), 10, 16)
				return min(time.Duration(n)*time.Second, MaxCommandWait)
			}
		}
	}
	return 0
}

// RevisionNow returns the newest revision, which gateways should enforce.
func (c *Core) RevisionNow() uint64 {
	return Read(c, func(s *state.State) uint64 { return s.Revision })
}

// DescribeWait adds wait to the API description of every command that accepts it.
func DescribeWait(paths map[string]any) {
	wait := []any{
		map[string]any{"name": "wait", "in": "query", "required": false, "schema": map[string]any{"type": "string", "examples": []any{"5s"}},
			"description": "How long to wait, up to 30s, for every connected gateway to enforce the change and load its lists. By default, the response is sent as soon as the command is stored, " +
				"so gateways may briefly keep using the previous policy. The effect field of the response shows their progress"},
		map[string]any{"name": "Prefer", "in": "header", "required": false, "schema": map[string]any{"type": "string", "examples": []any{"wait=5"}},
			"description": "wait=SECONDS is an alternative to the wait parameter (RFC 7240). The Preference-Applied response header gives the time that was used"},
	}
	for _, spec := range ops.All() {
		if !spec.AcceptsWait {
			continue
		}
		methods := paths[spec.Path()].(map[string]any)
		operation := methods[strings.ToLower(spec.Method())].(map[string]any)
		parameters, _ := operation["parameters"].([]any)
		operation["parameters"] = append(parameters, wait...)
	}
}
