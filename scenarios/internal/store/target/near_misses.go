package target

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// NearMisses returns a note for each optional interface that a handle lacks, although it has a method of that name. Its author
// may believe that the kit calls the method.
func (t Target) NearMisses(c *Capabilities) (notes []string) {
	if c.NeedsClaim {
		return nil
	}
	handle := reflect.ValueOf(c.Store)
	if c.Inbox != nil {
		handle = reflect.ValueOf(c.Inbox)
	} else if c.Consumer != nil {
		handle = reflect.ValueOf(c.Consumer)
	}
	_, missing := t.OptionalInterfaces(c)
	for _, name := range missing {
		if why := nearMiss(handle, interfaceNamed(name)); why != "" {
			notes = append(notes, fmt.Sprintf("%s is not implemented: %s", name, why))
		}
	}
	return notes
}

// interfaceNamed relies on the field that [Capabilities] has for each optional interface.
func interfaceNamed(name string) reflect.Type {
	fields := reflect.VisibleFields(reflect.TypeFor[Capabilities]())
	at := slices.IndexFunc(fields, func(f reflect.StructField) bool { return strings.EqualFold(f.Type.Name(), name) })
	return fields[at].Type
}

// nearMiss says why a handle does not implement an interface. It is empty if the handle has no method of that interface.
func nearMiss(handle reflect.Value, wanted reflect.Type) string {
	var fits, absent string
	for want := range wanted.Methods() {
		method := handle.MethodByName(want.Name)
		_, onPointer := reflect.PointerTo(handle.Type()).MethodByName(want.Name)
		switch {
		case method.IsValid() && method.Type() == want.Type:
			fits = want.Name
		case method.IsValid():
			return fmt.Sprintf("the method %s is a %v, but must be a %v", want.Name, method.Type(), want.Type)
		case onPointer:
			return fmt.Sprintf("the method %s needs a pointer, but the harness returns a %v", want.Name, handle.Type())
		case hiddenByFrom(handle, want.Name, wrapperDepth):
			return fmt.Sprintf("adapters.From hides the method %s", want.Name)
		default:
			absent = want.Name
		}
	}
	if fits == "" {
		return ""
	}
	return fmt.Sprintf("there is a method %s, but no %s", fits, absent)
}

// wrapperDepth ends the search in a wrapper that embeds itself.
const wrapperDepth = 8

// hiddenByFrom looks through embedded fields for a store with this method inside adapters.From.
func hiddenByFrom(v reflect.Value, method string, depth int) bool {
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	v = reflect.Indirect(v)
	if v.Kind() != reflect.Struct || depth == 0 {
		return false
	}
	for field, inner := range v.Fields() {
		if !field.Anonymous {
			continue
		}
		if field.Name == "StoreWithOwnRecord" && inner.Kind() == reflect.Interface && !inner.IsNil() {
			if _, has := inner.Elem().Type().MethodByName(method); has {
				return true
			}
		}
		if hiddenByFrom(inner, method, depth-1) {
			return true
		}
	}
	return false
}
