package cacao

import (
	"cmp"
	"encoding/base64"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/correction"
	"andon/playbook"
)

var reference = regexp.MustCompile(`__[a-zA-Z][a-zA-Z0-9_.-]*?__:value`)

// maxNesting is how deeply the values of variables can refer to other variables.
const maxNesting = 8

// declare makes a variable one of the playbook, to which a run can give a value, unless it is a constant or has no
// value before a run.
func (r *reader) declare(name string, v Variable) {
	one := playbook.Var{Name: strings.TrimSuffix(strings.TrimPrefix(name, "__"), "__"), Description: prose(r.removeCredentials(v.Description))}
	if v.Value != nil {
		one.Default = r.removeCredentials(*v.Value)
	}
	p := playbook.Playbook{Name: "x", Vars: append(slices.Clone(r.p.Vars), one), Steps: []playbook.Step{{Name: "x", Wait: correction.Duration(time.Minute)}}, Exit: []string{"x"}}
	if (one.Default == "" && v.External || one.Default != "" && !v.Constant) && !playbook.Broken(p.Validate(playbook.Known{})) {
		r.p.Vars, r.declared[name] = p.Vars, true
	}
}

// variables declares the playbook's variables, and those of steps whose value has to come from outside.
func (r *reader) variables() {
	for _, name := range slices.Sorted(maps.Keys(r.d.Variables)) {
		if r.declare(name, r.d.Variables[name]); !r.declared[name] && r.d.Variables[name].Value == nil {
			r.imp.note("the variable %s was left out: it has no value before a run", short(name))
		}
	}
	for _, at := range slices.Sorted(maps.Keys(r.d.Workflow)) {
		local := r.d.Workflow[at].Variables
		for _, name := range slices.Sorted(maps.Keys(local)) {
			if _, global := r.d.Variables[name]; local[name].Value == nil && !global {
				r.declare(name, local[name])
			}
		}
	}
}

// A scope inserts the values of variables into the texts of a step. The step's own variables hide the playbook's.
type scope struct {
	*reader
	local map[string]Variable
}

// text inserts values into a text that a run fills in, so the playbook's declared variables stay in it.
func (s scope) text(text string) string { return s.removeCredentials(s.insert(text, true, 0)) }

// label inserts values into a text that no run changes, such as a name. Declared variables give their defaults.
func (s scope) label(text string) string { return s.removeCredentials(s.insert(text, false, 0)) }

func (s scope) insert(text string, keepDeclared bool, depth int) string {
	return reference.ReplaceAllStringFunc(text, func(ref string) string {
		name := strings.TrimSuffix(ref, ":value")
		value := cmp.Or(s.local[name].Value, s.d.Variables[name].Value)
		switch {
		case keepDeclared && s.declared[name] && s.local[name].Value == nil:
			return ref
		case value == nil || depth == maxNesting:
			s.imp.note("%s has no value that can be imported, so texts show it unchanged", short(ref))
			return ref
		}
		if s.inserted += len(*value) + len(ref); s.inserted > MaxDocument {
			return ref // read refuses the document.
		}
		return s.insert(*value, keepDeclared, depth+1)
	})
}

// inContent returns a command with values inserted into the strings of its content, which is JSON.
func (s scope) inContent(c Command) *Command {
	if data, err := base64.StdEncoding.Strict().DecodeString(c.ContentB64); err == nil {
		data = reference.ReplaceAllFunc(data, func(ref []byte) []byte {
			quoted, _ := json.Marshal(s.text(string(ref))) // Values are valid UTF-8.
			return quoted[1 : len(quoted)-1]
		})
		c.ContentB64 = base64.StdEncoding.EncodeToString([]byte(s.removeCredentials(string(data))))
	}
	return &c
}

// party is an agent or a target, section 7.
type party struct {
	Type        string              `json:"type"`
	Name        string              `json:"name"`
	Description string              `json:"description"`
	Address     map[string][]string `json:"address"`
	Port        string              `json:"port"`

	Other map[string]jsontext.Value `json:",embed"`
}

// describe returns an agent or a target in one line, such as "gpu-host-7 (ssh, 192.0.2.7, port 22)". hasDetails is
// false if there is only a name and a type.
func (s scope) describe(id string, definition []byte) (text string, hasDetails bool) {
	var p party
	if err := json.Unmarshal(definition, &p); err != nil {
		s.imp.note("the definition of %s is missing or cannot be read completely", short(id))
	}
	if len(p.Other) > 0 {
		s.imp.note("these members of %s were left out: %s", short(id), short(strings.Join(slices.Sorted(maps.Keys(p.Other)), ", ")))
	}
	details := []string{cmp.Or(p.Type, "not defined")}
	for _, kind := range slices.Sorted(maps.Keys(p.Address)) {
		details = append(details, p.Address[kind]...)
	}
	if p.Port != "" {
		details = append(details, "port "+p.Port)
	}
	if p.Description != "" {
		details = append(details, p.Description)
	}
	return line(s.text(cmp.Or(p.Name, id)+" ("+strings.Join(details, ", ")+")"), playbook.MaxText), len(details) > 1
}

// context returns the lines of a task that say where and why a step is carried out.
func (s scope) context(step *Step) (lines []string) {
	s.inserted += len(step.Description) + len(s.d.AgentDefinitions[step.Agent].Other)
	for _, target := range step.Targets {
		s.inserted += len(target) + len(s.d.TargetDefinitions[s.label(target)])
	}
	if s.inserted > MaxDocument {
		return nil // read refuses the document.
	}
	if id := s.label(step.Agent); id != "" {
		var definition []byte
		if agent, ok := s.d.AgentDefinitions[id]; ok {
			definition, _ = json.Marshal(agent) // It was read from JSON.
		}
		if text, hasDetails := s.describe(id, definition); hasDetails {
			lines = append(lines, "Agent: "+text)
		}
	}
	for _, target := range step.Targets {
		id := s.label(target)
		text, _ := s.describe(id, s.d.TargetDefinitions[id])
		lines = append(lines, "Target: "+text)
	}
	if text := prose(s.text(step.Description)); text != "" {
		lines = append(lines, text)
	}
	return lines
}

// noteLeftOut notes the members of a document or a step that are present, and that a playbook has no place for.
func (r *reader) noteLeftOut(where string, present map[string]bool) {
	maps.DeleteFunc(present, func(_ string, is bool) bool { return !is })
	if len(present) > 0 {
		r.imp.note("these members of %s were left out: %s", where, strings.Join(slices.Sorted(maps.Keys(present)), ", "))
	}
}
