package api

// Setup is the checklist of an installation, from its first request to production.
type Setup struct {
	Steps []SetupStep `json:"steps"` // in the order in which to take them
}

// SetupStep is one step of the setup.
type SetupStep struct {
	Name       string  `json:"name"`  // a stable name, such as alerts or backup
	Title      string  `json:"title"` // such as "Create a backup"
	Done       bool    `json:"done"`
	Optional   bool    `json:"optional,omitzero"`   // an installation can have good reasons to go without it
	Production bool    `json:"production,omitzero"` // a trial does not need it
	Need       string  `json:"need,omitempty"`      // what production lacks without it, such as "a backup"
	State      string  `json:"state,omitempty"`     // a sentence about what is set up or missing
	Advice     string  `json:"advice,omitempty"`    // why or how to take the step
	Action     *Action `json:"action,omitempty"`    // the command that takes the step, or shows how; missing if it is done
	Page       string  `json:"page,omitempty"`      // the path of the console's page for it
	Button     string  `json:"button,omitempty"`    // the label of the link to that page
}

// IsNeeded reports whether the setup is incomplete because of the step.
func (s SetupStep) IsNeeded() bool { return !s.Done && !s.Optional }

// FindStep returns the step with this name. A step that is not listed counts as done.
func (s Setup) FindStep(name string) SetupStep {
	for _, step := range s.Steps {
		if step.Name == name {
			return step
		}
	}
	return SetupStep{Name: name, Done: true}
}
