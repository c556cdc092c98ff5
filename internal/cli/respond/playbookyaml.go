package respond

import (
	"fmt"
	"regexp"

	"github.com/goccy/go-yaml"

	"andon/plan"
)

// notGiven matches members of a playbook in JSON that have the value of a missing one. It cannot
// match inside a string, where quotes are escaped.
var notGiven = regexp.MustCompile(`,\s*"(?:for|wait|within)":\s*"0s"|,\s*"(?:confirm|list)":\s*false`)

// playbookField matches the name of a playbook's top-level field in YAML, with its two characters of indentation.
var playbookField = regexp.MustCompile(`(?m)^[- ] \w+`)

// playbookYAML turns a playbook in JSON into a file for the plan. It leaves out what was not given:
// "within: 0s" means no limit, and reads like the opposite.
func playbookYAML(playbook []byte) ([]byte, error) {
	text, err := yaml.JSONToYAML([]byte(`{"playbooks":[` + string(notGiven.ReplaceAll(playbook, nil)) + `]}`))
	return playbookField.ReplaceAllFunc(text, func(field []byte) []byte {
		return fmt.Appendf(nil, "%s%s", field[:2], plan.RespellField(string(field[2:])))
	}), err
}
