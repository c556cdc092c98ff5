package control

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// listAPI returns the operations, types and enumerations of an OpenAPI document, in the form that checkAPI reads.
func listAPI(doc map[string]any) string {
	var lines []string
	for _, path := range listKeys(doc["paths"]) {
		for _, method := range listKeys(at(doc, "paths", path)) {
			lines = append(lines, strings.ToUpper(method)+" "+path+" "+listOperation(at(doc, "paths", path, method)))
		}
	}
	var enums []string
	for _, name := range listKeys(at(doc, "components", "schemas")) {
		schema := at(doc, "components", "schemas", name)
		line := "type " + name
		if at(schema, "properties") == nil {
			line += " = " + nameSchema(schema)
		}
		for _, member := range listKeys(at(schema, "properties")) {
			line += " " + member + ":" + nameSchema(at(schema, "properties", member))
			values, _ := at(schema, "properties", member, "enum").([]any)
			var texts []string
			for _, value := range values {
				texts = append(texts, fmt.Sprint(value))
			}
			if len(texts) > 0 {
				enums = append(enums, "enum "+name+" "+member+" "+strings.Join(texts, ","))
			}
		}
		lines = append(lines, line)
	}
	return strings.Join(append(lines, enums...), "\n") + "\n"
}

// listOperation returns the ID, the parameters, the bodies and the successful responses of an operation.
func listOperation(op any) string {
	line := fmt.Sprint(at(op, "operationId"))
	params, _ := at(op, "parameters").([]any)
	for _, p := range params {
		if at(p, "name") != nil && at(p, "in") != "path" {
			line += fmt.Sprint(" ?", at(p, "name"))
		}
	}
	line += listContent("takes", at(op, "requestBody", "content"))
	for _, status := range listKeys(at(op, "responses")) {
		if status >= "400" { // Errors are the type Problem.
			continue
		}
		content := listContent(status, at(op, "responses", status, "content"))
		if content == "" {
			content = " " + status
		}
		line += content
	}
	return line
}

func listContent(what string, content any) (words string) {
	for _, media := range listKeys(content) {
		words += " " + what + ":" + media + ":" + nameSchema(at(content, media, "schema"))
	}
	return words
}

// nameSchema returns the name of a type, with [T] for a list and {T} for a map.
func nameSchema(schema any) string {
	if ref, ok := at(schema, "$ref").(string); ok {
		return strings.TrimPrefix(ref, "#/components/schemas/")
	}
	kind, _ := at(schema, "type").(string)
	switch kind {
	case "":
		return "any"
	case "array":
		return "[" + nameSchema(at(schema, "items")) + "]"
	case "object":
		return "{" + nameSchema(at(schema, "additionalProperties")) + "}"
	}
	return kind
}

func listKeys(object any) []string {
	members, _ := object.(map[string]any)
	return slices.Sorted(maps.Keys(members))
}
