package respond

import (
	"regexp"

	"github.com/goccy/go-yaml"
)

// notGiven matches members of a playbook in JSON that have the value of a missing one. It cannot
// match inside a string, where quotes are escaped.
var notGiven = regexp.MustCompile(`,\s*"(?:for|wait|within)":\s*"0s"|,\s*"(?:confirm|list)":\s*false`)

// playbookYAML turns a playbook in JSON into a file for the plan. It leaves out what was not given:
// "within: 0s" means no limit, and reads like the opposite.
func playbookYAML(playbook []byte) ([]byte, error) {
	return yaml.JSONToYAML([]byte(`{"playbooks":[` + string(notGiven.ReplaceAll(playbook, nil)) + `]}`))
}
