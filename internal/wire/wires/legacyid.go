package wires

import (
	"regexp"
	"strings"

	"andon/internal/wire/vertex"
)

var legacyBedrockID = regexp.MustCompile(`^(?:(?:us|us-gov|eu|apac|jp|au|ca|global)\.)?([a-z][a-z0-9]*)\.([a-z][^:/]*?)(?:-v[0-9]+)?(:[0-9a-z:]+)?$`)

// LegacyName returns the name that release 10272234 derived from a cloud's model ID. Corrections that it stored have
// that name, so the result must never change.
func LegacyName(id string) string {
	id = WithoutARN(id)
	if strings.HasPrefix(id, "arn:") || vertex.IsEndpoint(id) {
		return ""
	}
	parts := legacyBedrockID.FindStringSubmatch(id)
	switch {
	case parts == nil:
		return strings.TrimSuffix(id[strings.LastIndexByte(id, '/')+1:], "@default")
	case parts[1] == "openai" && parts[3] != "":
		return strings.TrimSuffix(parts[2], "-1")
	}
	return parts[2]
}
