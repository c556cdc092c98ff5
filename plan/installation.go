package plan

import (
	_ "embed"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"time"

	"andon/authority"
	"andon/internal/lib/slicesx"
)

//go:embed installation.tmpl
var installationSource string

// PlaceholderOrg is the organization's name in a generated plan, unless the operator gives one.
const PlaceholderOrg = "our-company"

// ForInstallation returns the files of the smallest useful plan for the models, gateways and operators that a control
// plane has observed, by name. The plan is valid. It requires approvals only if two operators can give them. If there
// are no models or gateways yet, it has a placeholder for one.
func ForInstallation(seen Observed, org string, today time.Time) (map[string][]byte, error) {
	if len(seen.Gateways) == 0 {
		seen.Gateways = []Gateway{{Name: "REPLACE-WITH-YOUR-GATEWAY"}}
	}
	if len(seen.Models) == 0 {
		seen.Models = []Served{{Name: "REPLACE-WITH-YOUR-MODEL"}}
	}
	functions := template.FuncMap{"quote": quoteYAML, "list": listYAML}
	layout, err := template.New("plan").Funcs(functions).Parse(installationSource)
	if err != nil {
		return nil, err
	}
	var text strings.Builder
	if err := layout.Execute(&text, describeInstallation(&seen, org, today)); err != nil {
		return nil, err
	}
	file := source{"plan.yaml", []byte(text.String())}
	if err := validateGenerated(file); err != nil {
		return nil, err
	}
	return map[string][]byte{file.name: file.data, SchemaFile: Schema()}, nil
}

// validateGenerated returns an error if the installation has names or sizes that a plan does not allow.
func validateGenerated(file source) error {
	if len(file.data) > MaxFileBytes {
		return fmt.Errorf("the installation has too many models for one file of %d KiB", MaxFileBytes>>10)
	}
	var p Plan
	var found faults
	readSources(&p, []source{file}, &found)
	if err := found.err(); err != nil {
		return err
	}
	return p.Validate()
}

// installation has the values for installation.tmpl.
type installation struct {
	Org          string
	ReviewBy     string
	Models       []installedModel
	Surfaces     []Surface
	SurfaceNames []string
	Leads        []string // commanders first, and then administrators
	Teams        []Team   // one for each other role that the rules name
	Approvers    []string // the roles that approve; empty if fewer than two operators have them
}

type installedModel struct {
	Served
	Versions []string
}

func describeInstallation(seen *Observed, org string, today time.Time) installation {
	in := installation{
		Org:       org,
		ReviewBy:  today.UTC().AddDate(0, 0, 180).Format(dateForm),
		Approvers: chooseApprovers(seen).Names(),
	}
	for _, m := range seen.Models {
		in.Models = append(in.Models, installedModel{Served: m, Versions: seen.listVersions(m.Name)})
	}
	bySurface := map[string][]string{}
	hasEphemeral := map[string]bool{}
	for _, g := range seen.Gateways {
		surface := seen.nameSurfaceOf(g.Name)
		bySurface[surface] = append(bySurface[surface], g.Name)
		hasEphemeral[surface] = hasEphemeral[surface] || g.IsEphemeral
	}
	for _, surface := range slices.Sorted(maps.Keys(bySurface)) {
		if hasEphemeral[surface] {
			in.Surfaces = append(in.Surfaces, Surface{Name: surface})
			in.SurfaceNames = append(in.SurfaceNames, surface)
			continue
		}
		name := surface
		for some := range slices.Chunk(bySurface[surface], maxRefs) {
			in.Surfaces = append(in.Surfaces, Surface{Name: name, Gateways: some})
			in.SurfaceNames = append(in.SurfaceNames, name)
			name = surface + "-" + strconv.Itoa(len(in.Surfaces)+1)
		}
	}
	leads := slicesx.AppendUnique(seen.listHolders(authority.Commander), seen.listHolders(authority.Administrator)...)
	in.Leads = limitRefs(leads)
	for _, role := range []authority.Role{authority.Administrator, authority.Responder, authority.Approver, authority.Auditor} {
		if members := seen.listHolders(role); len(members) > 0 {
			in.Teams = append(in.Teams, Team{Name: string(role) + "s", Members: limitRefs(members), Roles: []authority.Role{role}})
		}
	}
	return in
}

// HasAuditor reports whether an operator has the role auditor.
func (in installation) HasAuditor() bool {
	return slices.ContainsFunc(in.Teams, func(t Team) bool { return t.Roles[0] == authority.Auditor })
}

// chooseApprovers returns the roles that approve requests. Responders approve only if nobody else could.
func chooseApprovers(seen *Observed) authority.Set {
	usual := authority.SetOf(authority.Approver, authority.Commander, authority.Administrator)
	for _, roles := range []authority.Set{usual, usual | authority.SetOf(authority.Responder)} {
		if len(seen.listHolders(roles.List()...)) >= 2 {
			return roles
		}
	}
	return 0
}

func limitRefs(names []string) []string { return names[:min(len(names), maxRefs)] }

// listHolders returns the names of the operators who have any of the roles.
func (o *Observed) listHolders(roles ...authority.Role) (names []string) {
	for _, account := range o.Accounts {
		if slicesx.Overlap(account.Roles, roles) {
			names = slicesx.AppendUnique(names, account.Name)
		}
	}
	return names
}

// listVersions returns the versions of a model that gateways serve, sorted.
func (o *Observed) listVersions(model string) (versions []string) {
	for _, gateway := range o.Gateways {
		versions = slicesx.AppendUnique(versions, gateway.Versions[model]...)
	}
	slices.Sort(versions)
	return versions
}

var (
	plainYAML    = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9._-]*$`)
	keywordsYAML = []string{"true", "false", "null", "yes", "no", "on", "off", "y", "n"}
)

// quoteYAML returns a name as a YAML string, in quotes unless it is certain to need none.
func quoteYAML(name string) string {
	if plainYAML.MatchString(name) && !slices.Contains(keywordsYAML, strings.ToLower(name)) {
		return name
	}
	return strconv.Quote(name)
}

func listYAML(names []string) string {
	return "[" + strings.Join(slicesx.Map(names, quoteYAML), ", ") + "]"
}
