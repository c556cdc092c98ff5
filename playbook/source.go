package playbook

import _ "embed"

// Source is the source code of the types that files hold. The JSON Schema of plans uses its
// comments for fields that plan/fields.txt does not describe.
//
//go:embed playbook.go
var Source string
