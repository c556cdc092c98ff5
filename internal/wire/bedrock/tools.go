package bedrock

import (
	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

var (
	toolConfigNames = scan.NewNames(false, "tools", "toolChoice")
	toolNames       = scan.NewNames(false, "toolSpec", "systemTool")
	nameNames       = scan.NewNames(false, "name")
)

// functionType is the type of a toolSpec in corrections and records, as in the other APIs.
const functionType = "function"

// systemTools has the features of the tools that AWS runs. Any other one may have all features.
var systemTools = map[string]correction.Features{
	"nova_grounding":        correction.WebSearch,
	"nova_code_interpreter": correction.CodeExecution,
}

// readToolConfig reads member number index of a request. It is removed with its last tool, because AWS rejects an
// empty list.
func (r *converseReader) readToolConfig(index int) {
	s, e := r.s, r.e
	config := e.AddList(s.NameAt(), -1, index, 0)
	if s.Object() {
		for i := 0; ; i++ {
			name, ok := s.Member()
			if !ok {
				break
			}
			switch string(name) {
			case "tools":
				r.readTools(config, i)
			case "toolChoice":
				r.readToolChoice(config, i)
			default:
				s.Other(name, toolConfigNames)
			}
		}
	}
	e.Close(config, s.Offset())
}

// readTools reads the list of tools. ListDeclarations tells it apart from a list in the vendor's fields.
func (r *converseReader) readTools(config, index int) {
	s, e := r.s, r.e
	list := e.AddList(s.NameAt(), config, index, wire.ListTools|wire.ListDeclarations)
	if s.Array() {
		for i, hasFunction := 0, false; s.Element(); i++ {
			s.Kind()
			start := s.Offset()
			tool := r.readTool()
			if tool.Type == "" {
				continue
			}
			if tool.Type != functionType || !hasFunction {
				e.Tools = append(e.Tools, tool.Type)
			}
			if hasFunction = hasFunction || tool.Type == functionType; tool.Name != "" {
				e.Tools = append(e.Tools, tool.Name)
			}
			e.EndTool(e.BeginTool(start, list, i), s.Offset(), tool)
		}
	}
	e.Close(list, s.Offset())
}

// readTool reads one element of the list. The result has no type if the element is only a cache point.
func (r *converseReader) readTool() (tool wire.Tool) {
	s := r.s
	readMembers(s, func(kind []byte) {
		if string(kind) == "cachePoint" {
			s.Skip()
			return
		}
		if tool.Type != "" {
			s.Fail(scan.CodeValue, s.NameAt(), "each element of the list must define only one tool")
		}
		switch string(kind) {
		case "toolSpec":
			tool = wire.Tool{Type: functionType, Name: r.readName(), Features: correction.FunctionTools}
		case "systemTool":
			tool = wire.Tool{Type: "systemTool", Name: r.readName(), Features: wire.UnknownTool}
			if features, ok := systemTools[tool.Name]; ok {
				tool.Features = features
			}
		default:
			tool = wire.Tool{Type: string(kind), Features: wire.UnknownTool}
			s.Other(kind, toolNames)
		}
	})
	return tool
}

func (r *converseReader) readName() (name string) {
	r.s.StrictField("name", nameNames, func() { name, _, _ = r.s.Text() })
	return name
}

func (r *converseReader) readToolChoice(config, index int) {
	s, e := r.s, r.e
	choice := e.AddPointer(s.NameAt(), config, index, wire.ListDeclarations)
	readMembers(s, func(kind []byte) {
		switch from := s.NameAt(); string(kind) {
		case "auto":
			s.Skip()
		case "tool":
			name := r.readName()
			e.Use(correction.Tools)
			e.AddChosen(scan.Span{Start: from, End: s.Offset()}, choice, "", name, correction.FunctionTools)
		default:
			s.Skip()
			e.Use(correction.Tools)
			e.Force(choice)
		}
	})
	e.Close(choice, s.Offset())
}
