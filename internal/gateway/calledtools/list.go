package calledtools

import (
	"slices"
	"strings"

	"andon/internal/domain/execution/ready"
	"andon/internal/wire/step"
	"andon/internal/wire/toolcall"
	"andon/order"
)

const (
	maxRead      = 1024      // calls of one response that are looked at
	maxNameBytes = 256 << 10 // that ListNames reads
)

// List has the tool calls of one response, in their order.
type List struct {
	Calls      []order.CalledTool // at most order.MaxCalledTools; those with matches are kept first
	Incomplete bool               // the response had more
}

// Check lists the calls, and matches their arguments against the built-in patterns. It is slow.
func (c *Capture) Check() List {
	l := lister{checksArguments: true, hasAllArguments: !c.lacksArguments}
	for event := range c.events {
		l.readEvent(event)
	}
	return l.finish(c.lacksCalls)
}

// ListNames lists the calls as unchecked. It reads only the few events that name a tool.
func (c *Capture) ListNames() List {
	var l lister
	lacksCalls := c.lacksCalls
	room := maxNameBytes
	for event := range c.events {
		switch {
		case !MayBeginCall(event):
		case len(event) > room:
			lacksCalls = true
		default:
			room -= len(event)
			l.readEvent(event)
		}
	}
	return l.finish(lacksCalls)
}

type lister struct {
	checksArguments bool
	hasAllArguments bool

	calls step.Calls
}

func (l *lister) readEvent(data []byte) {
	if l.calls.Len() < maxRead {
		l.calls.Add(data)
	}
}

func (l *lister) checkCall(call *toolcall.Call) order.CalledTool {
	tool := order.CalledTool{Name: shortenName(call.Name), Unchecked: true}
	if !l.checksArguments || len(call.Arguments) > toolcall.MaxBytes {
		return tool
	}
	tool.Unchecked = !l.hasAllArguments
	for _, name := range ready.Match(call) {
		if !slices.Contains(tool.Matched, name) {
			tool.Matched = append(tool.Matched, name)
		}
	}
	return tool
}

// finish drops the last calls without a match until the list fits into a record.
func (l *lister) finish(lacksCalls bool) List {
	found := l.calls.Finish()
	found = found[:min(len(found), maxRead)]
	var calls []order.CalledTool
	for i := range found {
		calls = append(calls, l.checkCall(&found[i]))
	}
	calls = append(calls, l.listScriptTools(found)...)
	total := len(calls)
	for i := len(calls) - 1; i >= 0 && len(calls) > order.MaxCalledTools; i-- {
		if calls[i].Matched == nil {
			calls = slices.Delete(calls, i, i+1)
		}
	}
	return List{
		Calls:      slices.Clone(calls[:min(len(calls), order.MaxCalledTools)]),
		Incomplete: lacksCalls || total > order.MaxCalledTools,
	}
}

// listScriptTools returns the tools that the response's scripts call by name, each once. Their arguments were checked
// as part of the script.
func (l *lister) listScriptTools(calls []toolcall.Call) (tools []order.CalledTool) {
	if !l.checksArguments {
		return nil
	}
	for i := range calls {
		if len(calls[i].Arguments) > toolcall.MaxBytes { // The script is listed as unchecked.
			continue
		}
		for _, ref := range calls[i].ListReferences() {
			name := shortenName(ref.Name)
			isListed := slices.ContainsFunc(tools, func(t order.CalledTool) bool { return t.Name == name })
			if ref.IsCall && !isListed && len(tools) < order.MaxCalledTools {
				tools = append(tools, order.CalledTool{Name: name})
			}
		}
	}
	return tools
}

// shortenName returns a copy of a tool's name that is valid UTF-8 and fits into a record.
func shortenName(name string) string {
	if name == "" {
		return "(unnamed)"
	}
	name = strings.ToValidUTF8(name, "\ufffd")
	name = name[:min(len(name), order.MaxToolNameBytes)]
	return strings.Clone(strings.ToValidUTF8(name, "")) // The cut may have split a character.
}
