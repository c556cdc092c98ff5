package entry

// AppBody registers an application or replaces its registration. Its use cases apply to
// every key with the attribute app=NAME, including future ones.
type AppBody struct {
	Name     string   `json:"name"`
	UseCases []string `json:"use_cases"`
	Reason   string   `json:"reason"`
}

type RemovedAppBody struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}
