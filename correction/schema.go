package correction

import (
	"encoding/json/jsontext"
	"encoding/json/v2"

	"andon/internal/lib/sensitive"
)

// schema returns the JSON Schema (draft 2020-12) of a kind's parameters, built from the tables
// that Validate uses. It describes the structure of params only. Validate also checks them
// against the scope and the current time, and checks the content of texts, such as the bounds
// of a duration or the syntax of a regular expression.
func schema(k Kind) jsontext.Value {
	s := map[string]any{"$schema": "https://json-schema.org/draft/2020-12/schema", "type": "object", "additionalProperties": false}
	props := map[string]any{}
	var required []string
	for _, info := range catalogue {
		if info.Kind != k {
			continue
		}
		s["title"], s["description"] = string(k), info.Summary
		for _, p := range info.Params {
			prop := paramSchema(k, &p)
			prop["description"] = p.Summary
			props[p.Name] = prop
			if p.Required {
				required = append(required, p.Name)
			}
		}
	}
	if k == Capability {
		props["observed"] = object{"type": "boolean", "readOnly": true, "description": "the pinned version needs no configuration; only a rollback sets this"}
	}
	s["properties"] = props
	if required != nil {
		s["required"] = required
	}
	if rules := schemaRules(k); rules != nil {
		s["allOf"] = rules
	}
	out, err := json.Marshal(s, json.Deterministic(true))
	if err != nil {
		panic("correction: write schema of " + string(k) + ": " + err.Error()) // it is built from texts and numbers, so this cannot fail
	}
	return out
}

type object = map[string]any

// textSchema describes a text of 1 to most bytes. JSON Schema counts characters instead.
func textSchema(most int) object {
	return object{"type": "string", "minLength": 1, "maxLength": most}
}

func listSchema(items object, most int) object {
	return object{"type": "array", "items": items, "minItems": 1, "maxItems": most}
}

func scoreSchema() object {
	return object{"type": "number", "exclusiveMinimum": 0, "maximum": 1, "default": DefaultThreshold}
}

func paramSchema(k Kind, p *ParamInfo) object {
	switch p.Name {
	case "linked":
		s := listSchema(object{"type": "string", "minLength": 1, "maxLength": MaxValueBytes, "pattern": "^[^=]+$"}, MaxLinked)
		s["uniqueItems"] = true
		return s
	case "disable":
		tool := object{"type": "string", "pattern": "^" + toolPrefix + `[\s\S]+$`, "maxLength": len(toolPrefix) + MaxToolName}
		return listSchema(object{"anyOf": []any{object{"enum": featureNames}, tool}}, MaxValues)
	case "disable_prefixes":
		return listSchema(object{"type": "string", "pattern": "^[^*]+$", "maxLength": MaxToolName}, MaxValues)
	case "ready":
		return listSchema(object{"enum": readySets}, maxReady)
	case "clamp":
		props := object{}
		for i := range clamps {
			props[clamps[i].Name] = clamps[i].schema()
		}
		return object{"type": "object", "additionalProperties": false, "minProperties": 1, "properties": props}
	case "filter":
		return filterSchema()
	case "instruct":
		return instructionSchema()
	case "use_case":
		return object{"type": "string", "maxLength": MaxValueBytes, "pattern": "^[^/]+(/[^/]+){0,15}$"}
	case "amount":
		return object{"type": "string", "pattern": amountPattern.String(), "not": object{"pattern": "^[0.]*$"}}
	case "threshold":
		return scoreSchema()
	case "window":
		return object{"type": "string", "pattern": WindowPattern, "minLength": 2}
	case "pin", "detector":
		return textSchema(MaxValueBytes)
	}
	s := object{}
	switch p.Type {
	case "text":
		s["type"], s["enum"] = "string", p.Allowed
	case "integer":
		s["type"], s["minimum"] = "integer", 1
	case "duration":
		s["type"], s["pattern"] = "string", DurationPattern
		s["minLength"] = 2
	case "time":
		s["type"], s["format"] = "string", "date-time"
	}
	if p.Default != "" {
		s["default"] = p.Default
	}
	return s
}

func (c *clamp) schema() object {
	s := object{"type": "number", "maximum": c.max, "description": c.Summary}
	if c.whole {
		s["type"] = "integer"
	}
	if c.open {
		s["exclusiveMinimum"] = c.min
	} else {
		s["minimum"] = c.min
	}
	return s
}

func filterSchema() object {
	given := func(name string) object { return object{"required": []string{name}} }
	none := func(names ...string) object {
		var any []any
		for _, n := range names {
			any = append(any, given(n))
		}
		return object{"not": object{"anyOf": any}}
	}
	return object{
		"type": "object", "additionalProperties": false, "required": []string{"direction", "detector", "action"},
		"properties": object{
			"direction":   object{"type": "string", "enum": directions},
			"detector":    textSchema(MaxValueBytes),
			"patterns":    listSchema(textSchema(MaxPatternBytes), MaxPatterns),
			"regexps":     listSchema(textSchema(MaxRegexpBytes), MaxRegexps),
			"exact":       object{"type": "boolean", "default": false},
			"threshold":   scoreSchema(),
			"on_error":    object{"type": "string", "enum": onErrors, "default": onErrors[0]},
			"action":      object{"type": "string", "enum": filterActions},
			"in":          object{"type": "array", "minItems": 1, "uniqueItems": true, "items": object{"type": "string", "enum": filterParts}},
			"arguments":   listSchema(textSchema(MaxValueBytes), maxArguments),
			"like":        textSchema(MaxValueBytes),
			"fingerprint": object{"type": "string", "pattern": "^[0-9a-f]{64}$", "readOnly": true},
			"by_name":     object{"type": "boolean", "default": false},
			"hold_for":    object{"type": "string", "pattern": DurationPattern, "minLength": 2},
			"lag":         object{"type": "integer", "minimum": 0, "maximum": MaxLag, "default": 0},
		},
		"if":   object{"properties": object{"detector": object{"const": DetectorPatterns}}},
		"then": none("threshold", "on_error"),
		"else": object{"allOf": []any{
			none("patterns", "regexps"),
			object{"if": given("like"), "else": object{"properties": object{"exact": object{"const": false}}}},
			object{
				"if": object{"properties": object{"detector": object{"enum": sensitive.Names}}},
				"else": object{"allOf": []any{none("arguments"), object{"properties": object{
					"in":     object{"contains": object{"const": InSession}},
					"action": object{"enum": without(filterActions, redact)},
				}}}},
			},
		}},
	}
}

// schemaRules returns the conditions between the parameters of a kind.
func schemaRules(k Kind) []any {
	is := func(name, value string) object {
		return object{"required": []string{name}, "properties": object{name: object{"const": value}}}
	}
	given := func(name string) object { return object{"required": []string{name}} }
	not := func(s object) object { return object{"not": s} }
	when := func(cond, then object) object { return object{"if": cond, "then": then} }
	switch k {
	case Stop:
		return []any{when(given("drain"), is("level", "L2")), when(given("cause"), is("level", "L2"))}
	case Access:
		return []any{when(given("linked"), is("mode", "block"))}
	case Use:
		return []any{
			when(is("action", acknowledge), object{"allOf": []any{given("acknowledge_by"), not(is("basis", inferred))}}),
			when(given("acknowledge_by"), is("action", acknowledge)),
			when(is("basis", inferred), object{"required": []string{"detector"}, "properties": object{"detector": not(object{"const": DetectorPatterns})}}),
			when(given("detector"), is("basis", inferred)),
			when(given("threshold"), is("basis", inferred)),
		}
	case Capability:
		var one []any
		for _, name := range capabilities {
			one = append(one, given(name))
		}
		hasPatterns := when(is("detector", DetectorPatterns), object{"anyOf": []any{given("patterns"), given("regexps")}})
		return []any{
			object{"oneOf": one},
			object{"if": given("ready"), "then": given("filter"), "else": object{"properties": object{"filter": hasPatterns}}},
		}
	case Rate:
		rules := []any{object{"if": is("metric", "concurrent"), "then": not(given("window")), "else": given("window")}}
		rules = append(rules, object{"if": is("metric", MetricSpend), "then": given("amount"), "else": given("limit")}, when(given("amount"), not(given("limit"))))
		for _, metric := range metrics {
			if own := counted[metric]; own != "" {
				rules = append(rules, when(is("metric", metric), not(is("per", own))))
			}
		}
		return rules
	}
	return nil
}
