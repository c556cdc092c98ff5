package sample

import (
	"net/http"
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/instruct"
	"andon/internal/wire/wires"
)

func match(path string) (wire.Wire, wire.Route, bool) {
	path, query, _ := strings.Cut(path, "?")
	// A provider's name for a model may contain colons, as in "smol:latest". Callers cannot put such a name in a path,
	// where a colon begins the method, so the routes must be matched without them.
	const colon = "~3A"
	path = strings.Replace(path, ":", colon, max(0, strings.Count(path, ":")-1))
	w, rt, ok := wires.Match(http.MethodPost, path, query, func(string) string { return "" })
	rt.Model = strings.ReplaceAll(rt.Model, colon, ":")
	return w, rt, ok
}

// MatchRoute returns the wire and the route of a POST request. ok is false if no wire has the path.
func MatchRoute(path string) (w wire.Wire, rt wire.Route, ok bool) { return match(path) }

// Read returns what a POST request asks for, and the users that its body names. Model is the name as it is written; "" if
// the request goes to the provider's account. ok is false if no wire can read the request.
func Read(path, body string) (q correction.Request, ok bool) {
	w, rt, ok := match(path)
	var e wire.Envelope
	if !ok || w.Read(rt, []byte(body), &e) != nil {
		return q, false
	}
	q = correction.Request{Model: e.Model, Features: e.Features | rt.Features, Optional: e.Optional &^ rt.Features, Tools: e.Tools, OptionalTools: e.OptionalTools,
		ClaimedTools: true, Generates: rt.Op == wire.OpGenerate || rt.Op == wire.OpBatch || rt.Op == wire.OpRealtime, Brings: true, InputTokens: e.InputTokens(len(body)),
		OutputTokens: e.MaxTokens, Messages: e.Messages, Choices: e.Choices, Temperature: e.Temperature, Reasoning: e.Reasoning, Effort: e.Effort}
	q.Prompt = instruct.FindAccess(&rt, &e)
	if q.Model == "" {
		q.Model = rt.Model
	}
	for _, user := range e.Users {
		q.AddUser(user)
	}
	if e.HasTools {
		q.Features |= correction.Tools
	}
	if e.Stream || rt.Stream {
		q.Features |= correction.Streaming
	}
	return q, true
}

// Prompt returns the texts of a POST request, joined.
func Prompt(path, body string) string {
	w, rt, ok := match(path)
	if !ok {
		return ""
	}
	var all, scratch []byte
	for _, p := range w.AppendInputs(nil, rt, []byte(body), &scratch) {
		all = append(all, p.Text...)
	}
	return string(all)
}

// Output returns what the model said in the answer to a POST request, whole or as server-sent events: its
// texts and the names of the tools that it called, joined.
func Output(path, answer string) string {
	w, rt, ok := match(path)
	if !ok {
		return ""
	}
	var all, scratch []byte
	add := func(data string) {
		for _, p := range w.AppendPieces(nil, rt, []byte(data), &scratch) {
			all = append(all, p.Text...)
		}
	}
	if strings.HasPrefix(strings.TrimSpace(answer), "{") {
		add(answer)
		return string(all)
	}
	for line := range strings.Lines(answer) {
		if data, is := strings.CutPrefix(line, "data: {"); is && !strings.Contains(data, `"andon_correction"`) {
			add("{" + strings.TrimSpace(data))
		}
	}
	return string(all)
}
