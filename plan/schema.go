package plan

import (
	_ "embed"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"maps"
	"slices"
	"strings"
	"sync"

	"andon/authority"
	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/schema"
	"andon/playbook"
	"andon/recovery/stage"
)

// SchemaFile is the name of the schema in a plan's folder. The first line of the plan's files
// refers editors to it.
const SchemaFile = "plan.schema.json"

// fieldDescriptions describes the plan's types and fields for users. A line "[package.Type] text" starts a type,
// and each line "field: text" after it describes one field.
//
//go:embed fields.txt
var fieldDescriptions string

// readDescriptions adds fieldDescriptions and the allowed values to texts.
func readDescriptions(texts map[string]*schema.Text) {
	var current, text string
	for _, line := range strings.Split(fieldDescriptions, "\n") {
		if header, isType := strings.CutPrefix(line, "["); isType {
			current, text, _ = strings.Cut(header, "] ")
			texts[current] = &schema.Text{Text: text, Fields: map[string]schema.Field{}}
		} else if name, text, isField := strings.Cut(line, ": "); isField {
			texts[current].Fields[name] = schema.Field{Text: text, One: allowed[current][name]}
		}
	}
}

// addFileNames makes the schema of a type accept either name of its renamed field, but not both.
func addFileNames(def object) {
	fields := def["properties"].(object)
	for stored, name := range fileNames {
		if field, has := fields[stored].(object); has {
			fields[name] = maps.Clone(field)
			field["description"], field["deprecated"] = "The older name of `"+name+"`. Do not set both.", true
			def["not"] = object{"required": []string{stored, name}}
		}
	}
}

// Schema returns the JSON Schema (draft 2020-12) of a plan's files, which is generated from the
// types of this package. Editors use it for completion and checks. Load checks more than it can
// express.
func Schema() []byte { return slices.Clone(makeSchema()) }

type object = map[string]any

// allowed lists the values of fields that allow only some, by type and field.
var allowed = map[string]map[string][]string{
	"plan.Surface": {"route": routes}, "plan.Derivative": {"kind": derivativeKinds}, "plan.Partner": {"controls": Kinds}, "plan.Threat": {"class": Classes()},
	"plan.Trigger": {"per": pers, "ceiling": ceilings}, "plan.Shift": {"days": append(slices.Clone(Days), Daily)}, "plan.Dependant": {"criticality": Criticalities},
	"plan.Terms": {"default": termWords}, "plan.TermClause": {"word": termWords}, "plan.Channel": {"kind": channelKinds}, "plan.Retention": {"class": RetentionClasses},
	"plan.Regime": {"harms": harmNames}, "plan.RegimeDeadline": {"if": harmNames}, "plan.RegimeField": {"fill": fillNames},
	"plan.DrillSchedule": {"what": DrillKinds}, "plan.Plan": {"way_back": WayBacks}, "stage.Stage": {"by": stage.Bys},
	"authority.Rule": {"then": {authority.Lapse, authority.Stay}}, "playbook.StopGap": {"then": {playbook.Stay, playbook.Lapse}},
	"plan.Contact": {"audience": contactAudiences}, "plan.Template": {"audience": notice.Audiences, "kind": notice.Kinds}, "playbook.Playbook": {"release": playbook.Releases},
	"correction.Correction": {"kind": Kinds, "mode": {string(correction.Enforce), string(correction.Shadow)}}, "correction.Params": {"level": ceilings},
}

// optional lists the fields that may be missing although they are always written.
var optional = map[string][]string{"Rule": {"approvals"}, "Threat": {"playbooks"}, "Trigger": {"owner"}, "Playbook": {"roles", "steps", "exit"}}

var makeSchema = sync.OnceValue(func() []byte {
	texts := map[string]*schema.Text{
		"plan.Date":           {As: object{"type": "string", "format": "date", "pattern": "^2[01][0-9]{2}-[0-9]{2}-[0-9]{2}$"}},
		"correction.Duration": {As: object{"type": "string", "pattern": correction.DurationPattern, "minLength": 2}},
		"correction.Window":   {As: object{"type": "string", "pattern": correction.WindowPattern, "minLength": 2}},
		"plan.FailureRate":    {As: object{"anyOf": []object{{"type": "number", "minimum": minFailureRate, "maximum": maxFailureRate}, {"type": "string", "pattern": "^[0-9.]+ ?%?$"}}}},
		"authority.Role":      {As: object{"type": "string", "enum": authority.All.Names()}},
		"authority.Act":       {As: object{"type": "string", "enum": authority.ActNames()}},
	}
	readDescriptions(texts)
	// The comments in the source code describe the types that only the control plane fills in.
	for _, s := range []string{playbook.Source, stage.Source, authority.Source, correction.Source} {
		schema.ReadComments(texts, s)
	}
	defs := schema.New("#/$defs/", texts)
	top := defs.Members(Plan{})
	addFileNames(top)
	for name, def := range defs.All {
		def := def.(object)
		addFileNames(def)
		if needed, ok := def["required"].([]string); ok {
			def["required"] = slices.DeleteFunc(needed, func(f string) bool {
				return slices.Contains(optional[name], f) || def["properties"].(object)[f].(object)["type"] == "boolean"
			})
		}
	}
	severity := defs.All["Threat"].(object)["properties"].(object)["severity"].(object)
	severity["minimum"], severity["maximum"] = 1, 4
	top["properties"].(object)["max_failure_rates"].(object)["propertyNames"] = object{"pattern": "^[1-4]$"}
	delete(top, "required") // a plan can be divided into any number of files
	top["$schema"], top["title"] = "https://json-schema.org/draft/2020-12/schema", "Andon plan file"
	top["$defs"] = defs.All
	data, err := json.Marshal(top, json.Deterministic(true), jsontext.WithIndent("  "))
	if err != nil {
		panic("plan: " + err.Error())
	}
	return append(data, '\n')
})
