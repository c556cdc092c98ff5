package wire

import (
	"andon/correction"
)

// ToolKinds are the features that a tool can have, as far as its definition in a request
// shows.
const ToolKinds = correction.FunctionTools | correction.WebSearch | correction.CodeExecution | correction.ComputerUse |
	correction.FileSearch | correction.MCP

// UnknownTool are the features assumed for a tool of an unknown type: any.
const UnknownTool = ToolKinds | correction.ImageOutput

// Media are the features of inputs. A part of an unknown type may be any of them.
const Media = correction.ImageInput | correction.AudioInput | correction.FileInput

// StoredPrompt are the features that a prompt or prefix stored at the provider may use. Andon
// cannot see its content.
const StoredPrompt = correction.Tools | UnknownTool | correction.ParallelToolCalls | Media | correction.SystemPrompt |
	correction.ReasoningEffort | correction.StructuredOutput | correction.AudioOutput

// edits are the places in a body that Rewrite may change, as found by Read. Offsets are into
// the body.
type edits struct {
	Into    Into   // where to insert members that the body does not have
	TempAt  Region // the temperature's value, null included; zero if the body has none
	TempKey string // JSON text before a temperature that is added; "" if the body cannot have one

	ChoicesAt []Region // every number of requested answers, only the values
	Parallel  Fix      // the change that forbids parallel tool calls
	Store     Fix      // the change that forbids the provider to store the answer

	parts   []part
	budgets []budget
	fixed   correction.Features // features that are used in a way that cannot be removed
	kept    bool                // no tool can be removed
	needed  bool                // the conversation so far requires at least one tool
	idle    bool                // no tool will be called, so the last one can be removed as well
	linked  bool                // some tools depend on others, or are named elsewhere
	changes []splicing          // buffer for Rewrite

	followers
	overrides
}

func (d *edits) reset() {
	d.Into, d.TempAt, d.TempKey = Into{}, Region{}, ""
	d.ChoicesAt, d.parts, d.budgets, d.changes = d.ChoicesAt[:0], d.parts[:0], d.budgets[:0], d.changes[:0]
	d.Parallel, d.Store = Fix{}, Fix{}
	d.fixed, d.kept, d.needed, d.idle, d.linked = 0, false, false, false, false
	d.followers.reset()
	d.overrides.reset()
}

// Into is the object into which missing members are inserted.
type Into struct {
	At    Region // just after the object's '{'; or a null that is replaced by an object
	Count int    // number of members in the object
	Key   string // JSON text for the name of a new object at At that gets the members; "" if the object exists
	Top   bool   // At is in the body's outermost object, from which members may be removed
	Part  int    // else, if members may be removed from the object: 1 + the index of its part
}

// Fix is a change without a number: Text replaces At, or is inserted into the outermost object
// as the member Key.
type Fix struct {
	At        Region
	Key, Text string
}

// Set reports whether there is such a change.
func (f *Fix) Set() bool { return f.Text != "" }

type kind uint8

const (
	aTool      kind = iota // a tool that is offered
	aGroup                 // a tool that contains others, and is removed with the last of them
	aFixed                 // a tool at a place from which it cannot be removed
	aList                  // a member or element that is removed when all tools in it are
	aPlace                 // an array that stays when its elements are removed
	aPointer               // a member that is removed when all lists it depends on are
	anEntry                // an entry in a list of allowed tools; removed with the tools that it refers to
	aReference             // an element that names a tool, and is removed with it
	aCaller                // a type of tool that may call the surrounding tool, which is removed with the last of them
	aReach                 // a tool of an MCP server, as the server listed it: typ is the server's label
	aBudget                // a member that is removed when the reasoning budget falls below the minimum
)

// Marks for the lists of tools in a body, for members that depend on them.
const (
	ListTools uint8 = 1 << iota
	ListFunctions
	ListServers
	ListDeclarations
)

// trait is a further property of a part.
type trait uint8

const (
	deferred trait = 1 << iota // of a tool: the model finds it by a search
	finds                      // of a tool: it is that search; neither is valid without the other
	forces                     // of a pointer: the model has to call one of the tools; of an entry: this tool
)

// part is a part of a body that Rewrite can remove, or that describes one. Parts are in the
// order of the body, containers before their content.
type part struct {
	at    Region
	up    int32 // the part that contains it; -1: the body's outermost object, or one from which nothing else is removed
	index int32 // number of members or elements before it in its container; of a place, its number of elements if they must not all be removed
	kind  kind
	tags  uint8 // of a list or place, its mark; of a pointer, the marks of the lists it depends on; of a budget, not 0 if in the outermost object
	is    trait
	typ   string
	name  string
	bits  correction.Features
}

// budget is a limit for reasoning tokens.
type budget struct {
	at   Region
	of   int64                                           // the caller's output limit that applies to it; -1: there is none; 0: the largest of the body
	part int32                                           // the member to remove if the number would fall below the minimum; -1: none
	fit  func(n int64, model string) (fits, least int64) // see AddBudgetOf
}

// AddList begins a part that is removed when everything in it is: a member, or an element.
// Close ends it. up is the part that contains it, or -1; index is the number of members or
// elements before it there.
func (e *Envelope) AddList(start, up, index int, tag uint8) int {
	return e.add(part{at: Region{Start: start}, up: int32(up), index: int32(index), kind: aList, tags: tag})
}

// AddPointer begins a member that is only valid together with the lists that have these marks.
func (e *Envelope) AddPointer(start, up, index int, tags uint8) int {
	return e.add(part{at: Region{Start: start}, up: int32(up), index: int32(index), kind: aPointer, tags: tags})
}

// AddThinking begins the member that switches reasoning on. top says whether it is in the
// body's outermost object.
func (e *Envelope) AddThinking(start, index int, top bool) int {
	p := part{at: Region{Start: start}, up: -1, index: int32(index), kind: aBudget}
	if top {
		p.tags = ListTools
	}
	return e.add(p)
}

// AddPlace begins an array that stays when tools, or references to them, are removed from it.
// up is the part that contains it, or -1; tag is its mark, 0 for none.
func (e *Envelope) AddPlace(up int, tag uint8) int {
	return e.add(part{up: int32(up), kind: aPlace, tags: tag})
}

// Fill records that a place has this many elements and must not lose all of them.
func (e *Envelope) Fill(place, elements int) { e.parts[place].index = int32(elements) }

// AddTool records one tool of a list, which can be removed. A negative list means that the
// tool cannot be removed.
func (e *Envelope) AddTool(at Region, list, index int, typ, name string, bits correction.Features) {
	e.EndTool(e.BeginTool(at.Start, list, index), at.End, Tool{Type: typ, Name: name, Features: bits})
}

// Tool describes a tool that a request offers.
type Tool struct {
	Type, Name string
	Features   correction.Features
	Group      bool // it is not a tool itself but contains some, each of which can be removed
	Deferred   bool // the model does not see it until it has searched for it
	Finds      bool // it is the search for deferred tools; the provider refuses either without the other
}

// BeginTool begins a tool of a list, for parts inside of it. A negative list means that the
// tool cannot be removed.
func (e *Envelope) BeginTool(start, list, index int) int {
	k := aTool
	if list < 0 {
		k = aFixed
	}
	return e.add(part{at: Region{Start: start}, up: int32(list), index: int32(index), kind: k})
}

// EndTool ends the tool that BeginTool began.
func (e *Envelope) EndTool(n, end int, t Tool) {
	e.HasTools = true
	e.Features |= correction.Tools | t.Features
	e.Named(t.Name)
	p := &e.parts[n]
	p.at.End, p.typ, p.name, p.bits = end, t.Type, t.Name, t.Features
	switch {
	case p.kind == aFixed:
		e.fixed |= t.Features
	case t.Group:
		p.kind, p.bits = aGroup, 0
	default:
		if t.Deferred {
			p.is |= deferred
		}
		if t.Finds {
			p.is |= finds
		}
		e.linked = e.linked || t.Finds || p.server()
	}
}

// Forget removes the part n and all that were recorded after it.
func (e *Envelope) Forget(n int) { e.parts = e.parts[:n] }

// AddCaller records the type of a tool that may call the tool that contains place.
func (e *Envelope) AddCaller(at Region, place, index int, typ string) {
	e.linked = true
	e.add(part{at: at, up: int32(place), index: int32(index), kind: aCaller, typ: typ})
}

// AddReference records an element that names a tool. The provider refuses the element without
// that tool.
func (e *Envelope) AddReference(at Region, place, index int, name string) {
	e.linked = true
	e.add(part{at: at, up: int32(place), index: int32(index), kind: aReference, name: name})
}

// Listed records that the tools since part n are those of an MCP server, which has listed them
// earlier. They are available as long as the request offers that server.
func (e *Envelope) Listed(n int, label string) {
	e.linked = e.linked || len(e.parts) > n
	for i := n; i < len(e.parts); i++ {
		p := &e.parts[i]
		*p = part{up: -1, kind: aReach, typ: label, name: p.name}
	}
}

// Named records a tool whose name is "function" or "custom", the types of functions. So where
// functions are distinguished by name, the tool is not mistaken for that type.
func (e *Envelope) Named(name string) {
	switch name {
	case "function":
		e.Tools = append(e.Tools, "tool:function")
	case "custom":
		e.Tools = append(e.Tools, "tool:custom")
	}
}

// Found records that the model has found the tools since part n by a search, and so can see
// them.
func (e *Envelope) Found(n int) {
	for i := n; i < len(e.parts); i++ {
		e.parts[i].is &^= deferred
	}
}

// AddAllowed records one entry of a list of allowed tools.
func (e *Envelope) AddAllowed(at Region, pointer, index int, typ, name string) {
	e.linked = true
	e.add(part{at: at, up: int32(pointer), index: int32(index), kind: anEntry, typ: typ, name: name})
}

// AddChosen records the one tool that the model has to call. If no list offers it, it is
// treated as offered, with these features.
func (e *Envelope) AddChosen(at Region, pointer int, typ, name string, bits correction.Features) {
	e.linked = true
	e.add(part{at: at, up: int32(pointer), kind: anEntry, is: forces, typ: typ, name: name, bits: bits})
}

// Force records that the model has to call a tool of the lists that a pointer depends on.
func (e *Envelope) Force(pointer int) { e.parts[pointer].is |= forces }

func (e *Envelope) add(p part) int {
	e.parts = append(e.parts, p)
	return len(e.parts) - 1
}

// Close ends the part that an Add method began.
func (e *Envelope) Close(n, end int) { e.parts[n].at.End = end }

// AddBudget records a budget of reasoning tokens. thinking is the member to remove if the
// budget falls below the minimum, or -1.
func (e *Envelope) AddBudget(n int64, at Region, thinking int) {
	e.Reasoning = max(e.Reasoning, n)
	e.budgets = append(e.budgets, budget{at: at, part: int32(thinking)})
}

// Use records features that are used in a way that cannot be removed.
func (e *Envelope) Use(f correction.Features) {
	e.Features |= f
	e.fixed |= f
	if f&correction.Tools != 0 {
		e.HasTools = true
	}
}

// Need records that the conversation so far is only accepted if at least one tool is offered.
func (e *Envelope) Need() { e.needed = true }

// Idle records that no tool will be called: none is allowed, or nothing is generated.
func (e *Envelope) Idle() { e.idle = true }

// Keep records that no tool can be removed: the list cannot be changed, or another one
// replaces it.
func (e *Envelope) Keep() { e.kept = true }
