package lint

import (
	"fmt"
	"go/types"
	"maps"
	"slices"
	"strings"
)

// An apiListing describes the exported API of a module as lines of the form "NAME FACT". Each line
// is a promise that stays true under compatible changes, so a later listing must contain it.
//
// A type of the module is named by its exported name in an importable package, even if that is an
// alias. Where it is declared therefore does not matter. A type that callers can reach but cannot
// name is listed as "_.Name".
type apiListing struct {
	lines   map[string]bool
	implied map[string]bool // weaker promises that follow from lines; not written to files

	module  string // with a trailing slash
	names   map[*types.TypeName]string
	reached []*types.Named // the types in names, in the order of discovery
}

// listAPI lists the importable packages of a module. If the lines of a release are given, it lists
// only the declarations of that release, so that a new alias does not rename a type.
func listAPI(module string, packages []*types.Package, release []string) *apiListing {
	l := &apiListing{lines: map[string]bool{}, implied: map[string]bool{}, module: module, names: map[*types.TypeName]string{}}
	released := map[string]bool{}
	for _, line := range release {
		released[subject(line)] = true
	}
	declared := map[string]types.Object{}
	for _, p := range packages {
		dir := strings.TrimPrefix(p.Path(), module)
		l.add(dir, "package %s", p.Name())
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() && (release == nil || released[dir+"."+name]) {
				declared[dir+"."+name] = o
			}
		}
	}
	// A type with several names goes by the first, and the others are listed as its aliases.
	for _, name := range slices.Sorted(maps.Keys(declared)) {
		if o, ok := declared[name].(*types.TypeName); ok {
			if t := l.denoted(o); t != nil && l.names[t.Obj()] == "" {
				l.names[t.Obj()], l.reached = name, append(l.reached, t)
				delete(declared, name)
			}
		}
	}
	for name, o := range declared {
		switch o := o.(type) {
		case *types.Const:
			l.add(name, "const %s", l.format(o.Type()))
			l.add(name, "value %s", o.Val().ExactString())
		case *types.Var:
			l.add(name, "var %s", l.format(o.Type()))
		case *types.Func:
			l.add(name, "func%s%s", l.typeParams(o.Signature().TypeParams()), l.signature(o.Signature()))
		case *types.TypeName:
			var params string
			if alias, ok := o.Type().(*types.Alias); ok && l.denoted(o) == nil {
				params = l.typeParams(alias.TypeParams())
			}
			l.add(name, "type%s = %s", params, l.format(o.Type()))
		}
	}
	for i := 0; i < len(l.reached); i++ { // listing a type may reach more
		l.listType(l.reached[i])
	}
	l.listSealed()
	return l
}

// subject returns the name that a line is about.
func subject(line string) string {
	name, _, _ := strings.Cut(line, " ")
	return name
}

func (l *apiListing) add(name, format string, args ...any) {
	l.lines[name+" "+fmt.Sprintf(format, args...)] = true
}

func (l *apiListing) sorted() []string { return slices.Sorted(maps.Keys(l.lines)) }

// missing returns the lines of a release that are no longer true.
func (l *apiListing) missing(release []string) []string {
	return slices.DeleteFunc(slices.Clone(release), func(line string) bool { return l.lines[line] || l.implied[line] })
}

func (l *apiListing) owns(o types.Object) bool {
	return o.Pkg() != nil && strings.HasPrefix(o.Pkg().Path()+"/", l.module)
}

// denoted returns the type of the module that a declaration defines or only renames, or else nil.
func (l *apiListing) denoted(o *types.TypeName) *types.Named {
	t, ok := types.Unalias(o.Type()).(*types.Named)
	if !ok || !l.owns(t.Obj()) {
		return nil
	}
	if alias, ok := o.Type().(*types.Alias); ok {
		if l.typeParams(alias.TypeParams()) != l.typeParams(t.TypeParams()) {
			return nil
		}
		for i := range t.TypeArgs().Len() {
			if t.TypeArgs().At(i) != alias.TypeParams().At(i) {
				return nil
			}
		}
	}
	return t.Origin()
}

func (l *apiListing) listType(t *types.Named) {
	name, params := l.names[t.Obj()], l.typeParams(t.TypeParams())
	switch u := t.Underlying().(type) {
	case *types.Struct:
		l.add(name, "type%s struct", params)
		l.listFields(name, t)
		if types.Comparable(t) || comparableFields(u) {
			l.add(name, "comparable")
		}
	case *types.Interface:
		// The line names all methods, so it changes when one is added. Callers cannot implement
		// a sealed interface, so that one may grow.
		l.implied[name+" type"+params+" sealed interface"] = true
		if sealed(u) {
			l.add(name, "type%s sealed interface", params)
		} else {
			l.add(name, "type%s interface{%s}", params, l.elements(u, (*types.Func).Name))
		}
	case *types.Array:
		l.add(name, "type%s %s", params, l.format(u))
		if types.Comparable(t) {
			l.add(name, "comparable")
		}
	default:
		l.add(name, "type%s %s", params, l.format(u))
	}
	onValue := types.NewMethodSet(t)
	for m := range onValue.Methods() {
		if m.Obj().Exported() {
			signature := l.signature(m.Type().(*types.Signature))
			l.add(name+"."+m.Obj().Name(), "method%s", signature)
			l.implied[name+"."+m.Obj().Name()+" pointer method"+signature] = !types.IsInterface(t)
		}
	}
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if m.Obj().Exported() && onValue.Lookup(nil, m.Obj().Name()) == nil {
			l.add(name+"."+m.Obj().Name(), "pointer method%s", l.signature(m.Type().(*types.Signature)))
		}
	}
}

// comparableFields reports whether a generic struct is comparable if its type arguments are.
func comparableFields(s *types.Struct) bool {
	for f := range s.Fields() {
		if _, ok := f.Type().(*types.TypeParam); !ok && !types.Comparable(f.Type()) {
			return false
		}
	}
	return true
}

// listFields lists the exported fields that a selector on t can reach. A field may not become a
// promoted one, because a composite literal cannot set those.
func (l *apiListing) listFields(name string, t *types.Named) {
	seen := map[types.Type]bool{}
	var walk func(types.Type)
	walk = func(embedded types.Type) {
		if p, ok := embedded.Underlying().(*types.Pointer); ok {
			embedded = p.Elem()
		}
		s, ok := embedded.Underlying().(*types.Struct)
		if !ok || seen[s] {
			return
		}
		seen[s] = true
		for f := range s.Fields() {
			if found, path, _ := types.LookupFieldOrMethod(t, true, nil, f.Name()); f.Exported() && found == f {
				if len(path) == 1 {
					l.add(name+"."+f.Name(), "field %s", l.format(f.Type()))
					l.implied[name+"."+f.Name()+" promoted field "+l.format(f.Type())] = true
				} else {
					l.add(name+"."+f.Name(), "promoted field %s", l.format(f.Type()))
				}
			}
			if f.Embedded() {
				walk(f.Type())
			}
		}
	}
	walk(t)
}

// sealed reports whether an interface has an unexported method.
func sealed(i *types.Interface) bool {
	return slices.ContainsFunc(slices.Collect(i.Methods()), func(m *types.Func) bool { return !m.Exported() })
}

// listSealed lists the types that implement each sealed interface, which their exported methods do not show.
func (l *apiListing) listSealed() {
	for _, named := range l.reached {
		i, ok := named.Underlying().(*types.Interface)
		if !ok || named.TypeParams() != nil {
			continue
		}
		for _, t := range l.reached {
			if t == named || t.TypeParams() != nil {
				continue
			}
			for prefix, receiver := range map[string]types.Type{" ": t, " pointer ": types.NewPointer(t)} {
				if line := l.names[t.Obj()] + prefix + "implements " + l.names[named.Obj()]; types.Implements(receiver, i) {
					l.implied[line] = true
					if sealed(i) {
						l.lines[line] = true
					}
				}
			}
		}
	}
}

// format writes a type without the names of parameters and type parameters.
func (l *apiListing) format(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Basic:
		return types.Typ[t.Kind()].String() // byte is uint8
	case *types.Named:
		if t.TypeArgs().Len() == 0 {
			return l.name(t)
		}
		return l.name(t) + "[" + joined(slices.Collect(t.TypeArgs().Types()), ", ", l.format) + "]"
	case *types.TypeParam:
		return fmt.Sprintf("$%d", t.Index())
	case *types.Pointer:
		return "*" + l.format(t.Elem())
	case *types.Slice:
		return "[]" + l.format(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), l.format(t.Elem()))
	case *types.Map:
		return "map[" + l.format(t.Key()) + "]" + l.format(t.Elem())
	case *types.Chan:
		arrow := map[types.ChanDir]string{types.SendRecv: "chan", types.SendOnly: "chan<-", types.RecvOnly: "<-chan"}
		return arrow[t.Dir()] + "(" + l.format(t.Elem()) + ")"
	case *types.Signature:
		return "func" + l.signature(t)
	case *types.Struct:
		return "struct{" + joined(slices.Collect(t.Fields()), "; ", func(f *types.Var) string { return f.Name() + " " + l.format(f.Type()) }) + "}"
	case *types.Interface:
		if t.Empty() {
			return "any"
		}
		return "interface{" + l.elements(t, func(m *types.Func) string { return m.Name() + l.signature(m.Signature()) }) + "}"
	case *types.Union:
		return joined(slices.Collect(t.Terms()), " | ", func(term *types.Term) string {
			if term.Tilde() {
				return "~" + l.format(term.Type())
			}
			return l.format(term.Type())
		})
	default:
		panic(fmt.Sprintf("unknown kind of type: %T", t))
	}
}

// name returns the name of a type, and records a type of the module as part of the API.
func (l *apiListing) name(t *types.Named) string {
	o := t.Obj()
	switch {
	case o.Pkg() == nil:
		return o.Name()
	case !l.owns(o):
		return o.Pkg().Path() + "." + o.Name()
	case l.names[o] == "":
		l.names[o], l.reached = "_."+o.Name(), append(l.reached, t.Origin())
	}
	return l.names[o]
}

// elements writes all methods of an interface, and its type constraints.
func (l *apiListing) elements(i *types.Interface, method func(*types.Func) string) string {
	var all []string
	for m := range i.Methods() {
		all = append(all, method(m))
	}
	for e := range i.EmbeddedTypes() {
		if inner, ok := e.Underlying().(*types.Interface); !ok || !inner.IsMethodSet() {
			all = append(all, l.format(e))
		}
	}
	return strings.Join(all, "; ")
}

func (l *apiListing) signature(s *types.Signature) string {
	variable := func(v *types.Var) string { return l.format(v.Type()) }
	text := "(" + joined(slices.Collect(s.Params().Variables()), ", ", variable)
	if s.Variadic() {
		text += "..."
	}
	if s.Results().Len() > 0 {
		text += ") (" + joined(slices.Collect(s.Results().Variables()), ", ", variable)
	}
	return text + ")"
}

func (l *apiListing) typeParams(list *types.TypeParamList) string {
	if list.Len() == 0 {
		return ""
	}
	return "[" + joined(slices.Collect(list.TypeParams()), ", ", func(p *types.TypeParam) string { return l.format(p.Constraint()) }) + "]"
}

func joined[T any](items []T, separator string, format func(T) string) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = format(item)
	}
	return strings.Join(texts, separator)
}
