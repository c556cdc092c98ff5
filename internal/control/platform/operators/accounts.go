package operators

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/custody"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *Service) accountRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.CreateOperator, c.createOperator),
		core.Handle(ops.ListOperators, c.listOperators),
		core.Handle(ops.RemoveOperator, c.removeOperator),
		core.Handle(ops.ChangeRoles, c.changeRoles),
		core.Handle(ops.EnrollOperator, c.enrollOperator),
	}
}

// enrollOperator gives the caller a new token. Only this answer contains it.
func (c *Service) enrollOperator(cl *core.Call) (api.NamedOperator, error) {
	if err := cl.NotByToken("enroll an operator"); err != nil {
		return api.NamedOperator{}, err
	}
	token, hash := Secret(TokenPrefix)
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		if op := s.Operators[cl.Op.ID]; !op.Active() || !op.First {
			return nil, api.NewProblem("enrolled", "Operator "+cl.Op.Name+" has already enrolled. If you did not do this, someone else used your initial token. In that case, ask an administrator to delete the account: andon operators delete "+cl.Op.ID)
		}
		return []core.Draft{{Kind: entry.TypeEnrolled, Body: entry.EnrolledBody{ID: cl.Op.ID, Token: hash}}}, nil
	})
	if err != nil {
		return api.NamedOperator{}, err
	}
	v := c.readOperator(cl.Op.ID)
	v.Token = token
	return v, nil
}

const TokenPrefix = "op_"

// Secret returns a random secret of 256 bits, and its SHA-256 in hex.
func Secret(prefix string) (text, hash string) {
	var b [32]byte
	rand.Read(b[:])
	text = prefix + base64.RawURLEncoding.EncodeToString(b[:])
	sum := sha256.Sum256([]byte(text))
	return text, hex.EncodeToString(sum[:])
}

// EnsureOperator creates an operator with the role administrator if there is none of that
// name. If it creates one, created is true, and token is its token, which is stored nowhere
// else; otherwise token is "". See ReplaceToken.
func (c *Service) EnsureOperator(name string) (token string, created bool, err error) {
	token, _ = Secret(TokenPrefix)
	if created, err = c.EnsureOperatorWithToken(name, token); !created {
		token = ""
	}
	return token, created, err
}

// EnsureOperatorWithToken is EnsureOperator with a token that the caller has chosen.
func (c *Service) EnsureOperatorWithToken(name, token string) (created bool, err error) {
	if err := api.CheckLine("name", name, 200); err != nil || name == "" {
		return false, fmt.Errorf("cannot create the operator: the name must be 1 to 200 bytes of text")
	}
	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(token)))
	_, err = c.Execute(context.Background(), core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		created = false
		if OperatorNamed(s, name) != nil {
			return nil, nil
		}
		if api.ReservedName(name) {
			return nil, fmt.Errorf("the name looks like an operator ID or a name that Andon reserves for itself; choose another name")
		}
		created = true
		return []core.Draft{{Kind: entry.TypeOperator, Body: entry.OperatorBody{ID: "op-" + strconv.Itoa(s.NOperators+1), Name: name, Role: string(authority.Administrator), Token: hash}}}, nil
	})
	if err != nil {
		return false, fmt.Errorf("cannot create operator %s: %w", name, err)
	}
	return created, nil
}

// Removed reports whether an operator with the name was removed, and no other has it.
func Removed(s *state.State, name string) bool {
	return OperatorNamed(s, name) == nil && slices.ContainsFunc(s.OperatorList, func(id string) bool { return s.Operators[id].Name == name })
}

// ReplaceToken gives an operator a new token if the old one is lost. The old one becomes
// invalid at once.
func (c *Service) ReplaceToken(name string) (token string, err error) {
	token, hash := Secret(TokenPrefix)
	_, err = c.Execute(context.Background(), core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		op := OperatorNamed(s, name)
		if op == nil {
			return nil, fmt.Errorf("there is no operator with that name")
		}
		return []core.Draft{{Kind: entry.TypeToken, Body: entry.OperatorBody{ID: op.ID, Token: hash}}}, nil
	})
	if err != nil {
		return "", fmt.Errorf("cannot replace the token of operator %s: %w", name, err)
	}
	return token, nil
}

// TokenValid reports whether a token is an operator's. Programs that stored a token use it
// to check it.
func (c *Service) TokenValid(token string) bool {
	_, err := c.ByToken(token, false)
	return err == nil
}

func OperatorNamed(s *state.State, name string) *state.Operator {
	for _, op := range s.Operators {
		if op.Name == name && op.Active() {
			return op
		}
	}
	return nil
}

// resolveAccountName returns the account name of the operator whom sentences call by a name, so "first" for
// "Administrator". An account that really has the name, or once had it, takes precedence.
func resolveAccountName(s *state.State, name string) string {
	resolved := name
	for _, op := range s.Operators {
		if strings.EqualFold(op.Name, name) {
			return name
		}
		if op.Active() && strings.EqualFold(api.NameInSentences(op.ID, op.Name), name) {
			resolved = op.Name
		}
	}
	return resolved
}

func viewOperator(op *state.Operator) api.NamedOperator {
	v := api.NamedOperator{ID: op.ID, Name: op.Name, Role: op.Roles.String(), Roles: roleNames(op), Held: []api.Tenure{}, Source: "local", Enrolled: !op.First, Factors: factors(op),
		CreatedAt: op.Created, CreatedBy: op.By, RemovedAt: op.Removed}
	if !op.Own() {
		v.Source = "issuer"
	}
	for _, t := range op.Tenures {
		v.Held = append(v.Held, api.Tenure{Roles: t.Roles.Names(), Since: t.Since, Until: t.Until})
	}
	return v
}

func (c *Service) listOperators(cl *core.Call) (api.OperatorList, error) {
	list := api.OperatorList{Operators: []api.NamedOperator{}}
	c.View(func(s *state.State) {
		for _, id := range s.OperatorList {
			list.Operators = append(list.Operators, viewOperator(s.Operators[id]))
		}
	})
	return list, nil
}

// createOperator creates an operator. Only this answer contains the token.
func (c *Service) createOperator(cl *core.Call, b api.NewOperator) (api.NamedOperator, error) {
	if b.Name == "" {
		return api.NamedOperator{}, api.BadField("name", "missing")
	}
	if err := api.CheckLine("name", b.Name, 200); err != nil {
		return api.NamedOperator{}, err
	}
	if api.ReservedName(b.Name) {
		return api.NamedOperator{}, api.BadField("name", strconv.Quote(api.Short(b.Name))+" looks like an operator ID or a name that Andon reserves for itself. Choose another name, such as the person's user name.")
	}
	if err := cl.NotByToken("create operators"); err != nil {
		return api.NamedOperator{}, err
	}
	if err := cl.StepUpToGrantAccess("create an operator"); err != nil {
		return api.NamedOperator{}, err
	}
	if b.Role != "" && len(b.Roles) > 0 {
		return api.NamedOperator{}, api.BadField("role", "Set either role or roles, but not both.")
	}
	if b.Role == "" && len(b.Roles) == 0 {
		return api.NamedOperator{}, api.BadField("role", "An operator needs a role. Set role, or set roles to give several.", authority.All.Names()...)
	}
	made := entry.OperatorBody{Name: b.Name, Role: b.Role, Roles: b.Roles, Enrol: true}
	roles, err := authority.ParseRoles(made.Names()...)
	if err != nil {
		return api.NamedOperator{}, api.BadField("roles", err.Error(), authority.All.Names()...)
	}
	if len(b.Roles) > 0 {
		made.Roles = roles.Names() // without duplicates
	}
	token, hash := Secret(TokenPrefix)
	id := ""
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		if op := OperatorNamed(s, b.Name); op != nil {
			return nil, api.NewProblem("operator_exists", "Operator "+op.ID+" already has this name. Choose another name.")
		}
		if err := staffs(s, cl.Op, 0, roles); err != nil {
			return nil, err
		}
		id = "op-" + strconv.Itoa(s.NOperators+1)
		made.ID = id
		made.Token = hash
		return []core.Draft{{Kind: entry.TypeOperator, Body: made}}, nil
	})
	if err != nil {
		return api.NamedOperator{}, err
	}
	v := c.readOperator(id)
	v.Token = token
	cl.SetLocation(ops.RemoveOperator.Spec, id) // No operation returns a single operator.
	return v, nil
}

// removeOperator removes an operator. Their token becomes invalid at once, and their
// approvals of open requests no longer count.
func (c *Service) removeOperator(cl *core.Call) (api.NamedOperator, error) {
	reason, err := cl.Reason()
	if err != nil {
		return api.NamedOperator{}, err
	}
	id := c.IDOf(cl.R.PathValue("id"))
	var warnings []api.Warning
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		op := s.Operators[id]
		if op == nil {
			return nil, noOperator(s, id)
		}
		if !op.Active() {
			return nil, nil // already removed
		}
		warnings = warnOfVacantRoles(s, op)
		if err := AdministratorRemains(s, op); err != nil {
			return nil, err
		}
		return []core.Draft{{Kind: custody.TypeOpRemoved, Body: entry.RemovedOperatorBody{ID: id, Reason: reason}}}, nil
	})
	if err != nil {
		return api.NamedOperator{}, err
	}
	removed := c.readOperator(id)
	removed.Warnings = warnings
	return removed, nil
}

// warnOfVacantRoles warns of the roles that approval rules usually name, and that nobody has once op is gone.
func warnOfVacantRoles(s *state.State, op *state.Operator) []api.Warning {
	vacant := op.Roles & authority.SetOf(authority.Commander, authority.Approver)
	for _, other := range s.Operators {
		if other.Active() && other.ID != op.ID {
			vacant &^= other.Roles
		}
	}
	if vacant == 0 {
		return nil
	}
	detail := "No operator has the role " + words.Either(vacant.Names()) + " anymore. If your plan has approval rules, check that somebody can still approve."
	return []api.Warning{{Code: "vacant_role", Detail: detail}}
}

// AdministratorRemains returns an error if op is the last administrator with a local
// account. Accounts from an identity provider do not count, since it may fail or be
// compromised.
func AdministratorRemains(s *state.State, op *state.Operator) error {
	if !op.Own() || !op.Roles.Has(authority.Administrator) {
		return nil
	}
	for _, o := range s.Operators {
		if o.Active() && o.ID != op.ID && o.Own() && o.Roles.Has(authority.Administrator) {
			return nil
		}
	}
	return api.NewProblem("last_operator", "Operator "+op.Name+" is the last administrator with a local account, and is needed to manage operators. Create another administrator first.")
}

// changeRoles changes an operator's roles from now on. Earlier actions keep counting by the
// roles at that time.
func (c *Service) changeRoles(cl *core.Call) (api.NamedOperator, error) {
	if err := cl.NotByToken("change roles"); err != nil {
		return api.NamedOperator{}, err
	}
	b, err := core.Decode[api.NewRoles](cl)
	if err != nil {
		return api.NamedOperator{}, err
	}
	if err := api.ReasonGiven(b.Reason); err != nil {
		return api.NamedOperator{}, err
	}
	roles, err := authority.ParseRoles(b.Roles...)
	if err != nil {
		return api.NamedOperator{}, api.BadField("roles", err.Error(), authority.All.Names()...)
	}
	id := c.IDOf(cl.R.PathValue("id"))
	err = c.Act(cl.R.Context(), cl.Op, func(s *state.State) (core.Wanted, error) {
		w := core.Wanted{
			Question: authority.Question{Act: authority.Staff},
			Do:       "roles",
			Subject:  id,
			Says:     "give " + api.Short(id) + " the roles " + roles.String(),
			What:     entry.RolesBody{ID: id, Roles: roles.Names(), Reason: b.Reason},
			Reason:   b.Reason,
		}
		if op := s.Operators[id]; op.Active() {
			w.Says = "give " + op.Name + " the roles " + roles.String()
			if op.Roles != 0 {
				w.Says += " instead of " + op.Roles.String()
			}
			w.Tightens = roles&^op.Roles&^authority.SetOf(authority.Viewer) == 0 // removing roles needs no approval
			if roles&^op.Roles != 0 {
				return w, cl.StepUpToGrantAccess("give an operator another role")
			}
		}
		return w, nil
	})
	if err != nil {
		return api.NamedOperator{}, err
	}
	return c.readOperator(id), nil
}

// doRoles drafts a change of roles; nothing if they stay the same.
func (c *Service) doRoles(s *state.State, _ *state.Operator, b entry.RolesBody, _ time.Time) ([]core.Draft, error) {
	roles, err := authority.ParseRoles(b.Roles...)
	if err != nil {
		return nil, err
	}
	op := s.Operators[b.ID]
	if !op.Active() {
		return nil, noOperator(s, b.ID)
	}
	if !op.Own() {
		return nil, api.BadField("roles", "The roles of "+op.Name+" come from the identity provider. Change them there, or change the mapping in control.oidc.roles.")
	}
	if op.Roles == roles {
		return nil, nil
	}
	if !roles.Has(authority.Administrator) {
		if err := AdministratorRemains(s, op); err != nil {
			return nil, err
		}
	}
	return []core.Draft{{Kind: entry.TypeRoles, Body: b}}, nil
}

// staffs returns an error if op may not create an operator with these roles. If the rules
// need approvals for it, the operator is created as a viewer and gets the roles afterwards.
func staffs(s *state.State, op *state.Operator, had, roles authority.Set) error {
	if (roles &^ had &^ authority.SetOf(authority.Viewer)) == 0 {
		return nil
	}
	a, err := core.Require(s, op, authority.Question{Act: authority.Staff})
	if err != nil || a.Approvals == 0 {
		return err
	}
	p := api.NewProblem("approval_needed", fmt.Sprintf("Giving an operator any role other than viewer needs approval from %s (approval rule: %s).", words.Plural(int64(a.Approvals), "other operator"), strings.Join(a.Rules, ", ")))
	p.Hint = "Create the operator as a viewer, and then change the role, which requests approval: andon operators roles --help"
	return p
}

// Readmit gives an operator, by name or id, a new secret to enrol with, and ends their
// token, password, passkeys, sessions and API tokens.
func (c *Service) Readmit(name string) (id, token string, err error) {
	token, hash := Secret(TokenPrefix)
	_, err = c.Execute(context.Background(), core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		op := OperatorNamed(s, name)
		if op == nil {
			op = s.Operators[name]
		}
		switch {
		case !op.Active():
			return nil, fmt.Errorf("there is no operator with that name")
		case !op.Own():
			return nil, fmt.Errorf("the account uses single sign-on, so recover it at the identity provider")
		}
		id = op.ID
		return []core.Draft{{Kind: entry.TypeReadmitted, Body: entry.ReadmittedBody{ID: id, Token: hash}}}, nil
	})
	if err != nil {
		return "", "", fmt.Errorf("cannot reset the credentials of operator %q: %w", api.Short(name), err)
	}
	return id, token, nil
}

// readOperator returns an operator who is known to exist.
func (c *Service) readOperator(id string) api.NamedOperator {
	return core.Read(c.Core, func(s *state.State) api.NamedOperator {
		return viewOperator(s.Operators[id])
	})
}
