package console

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

type object = map[string]any

// schemas collects the named types, as encoding/json writes them.
type schemas object

func (all schemas) of(t reflect.Type) object {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case t == reflect.TypeFor[[]byte]():
		return object{"type": "string", "contentEncoding": "base64"}
	}
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		return all.of(t.Elem())
	case kind == reflect.Bool:
		return object{"type": "boolean"}
	case kind == reflect.String:
		return object{"type": "string"}
	case kind >= reflect.Int && kind <= reflect.Uint64:
		return object{"type": "integer"}
	case kind == reflect.Float64:
		return object{"type": "number"}
	case kind == reflect.Map:
		return object{"type": "object", "additionalProperties": all.of(t.Elem())}
	case t == reflect.TypeFor[[]*float64]():
		return object{"type": "array", "items": object{"type": []string{"number", "null"}}}
	case kind == reflect.Slice:
		return object{"type": "array", "items": all.of(t.Elem())}
	case kind != reflect.Struct:
		panic("no schema for " + t.String())
	case t.Name() == "" || strings.Contains(t.Name(), "["):
		return all.members(t)
	}
	name := t.Name()
	if strings.HasSuffix(t.PkgPath(), "/api") {
		name = "Keepers" + name
	}
	if all[name] == nil {
		all[name] = all.members(t)
	}
	return object{"$ref": "#/components/schemas/" + name}
}

func (all schemas) members(t reflect.Type) object {
	properties, required := object{}, []string{}
	for _, f := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if !f.IsExported() || name == "-" || f.Anonymous && name == "" {
			continue
		}
		s := all.of(f.Type)
		if doc := f.Tag.Get("doc"); doc != "" {
			s["description"] = doc
		}
		properties[cmp.Or(name, f.Name)] = s
		if options == "" {
			required = append(required, cmp.Or(name, f.Name))
			// The console's own lists are never null, but those that it passes on may be.
			if s["type"] == "array" && strings.HasSuffix(t.PkgPath(), "/api") {
				s["type"] = []string{"array", "null"}
			}
		}
	}
	return object{"type": "object", "properties": properties, "required": required}
}

// openAPI describes the routes.
func openAPI() object {
	all, paths := schemas{}, object{}
	answer := func(description string, schema object) object {
		return object{"description": description, "content": object{"application/json": object{"schema": schema}}}
	}
	for _, rt := range routes {
		if rt.summary == "" {
			continue
		}
		params := []object{}
		for _, p := range rt.params {
			params = append(params, object{"name": p.name, "in": "query", "description": p.means, "required": p.required, "schema": object{"type": "string"}})
		}
		paths["/"+rt.name] = object{"get": object{"operationId": rt.name, "summary": rt.summary, "parameters": params, "responses": object{
			"200": answer("The data, and how far it can be trusted", object{
				"type": "object", "required": []string{"state", "data"}, "properties": object{"state": all.of(reflect.TypeFor[State]()), "data": all.of(rt.typ)},
			}),
			"default": answer("400: a wrong parameter. 401: no token. 404: no such thing. 502 and 503: the keepers gave no answer.", all.of(reflect.TypeFor[Failure]())),
		}}}
	}
	return object{
		"openapi": "3.1.0", "paths": paths, "servers": []object{{"url": "."}}, "security": []object{{}, {"token": []string{}}},
		"info":       object{"title": "zero console", "version": "1", "description": "What the console's pages show. The API only reads. Later versions may add members."},
		"components": object{"schemas": all, "securitySchemes": object{"token": object{"type": "http", "scheme": "bearer"}}},
	}
}

func TestOpenAPIFileIsCurrent(t *testing.T) {
	want, err := json.MarshalIndent(openAPI(), "", " ")
	if err != nil {
		t.Fatal(err)
	}
	want = append(want, '\n')
	if *update {
		if err := os.WriteFile("static/openapi.json", want, 0o644); err != nil {
			t.Fatal(err)
		}
		t.Skip("written; the next run embeds it")
	}
	if got := newBench(t, newFake(1)).get("api/v1/openapi.json").is(http.StatusOK).Body.String(); got != string(want) {
		t.Error("static/openapi.json is out of date: run go test ./cli/internal/console -run OpenAPIFile -update")
	}
}

// dig follows keys into decoded JSON.
func dig(tree any, keys ...string) any {
	for _, key := range keys {
		members, _ := tree.(object)
		tree = members[key]
	}
	return tree
}

// violations lists where a value departs from a schema. A member that the schema lacks is one.
func violations(file, schema, value any, at string) (found []string) {
	if ref, ok := dig(schema, "$ref").(string); ok {
		schema = dig(file, strings.Split(ref, "/")[1:]...)
	}
	var is []any
	switch v := value.(type) {
	case nil:
		is = []any{"null"}
	case bool:
		is = []any{"boolean"}
	case string:
		is = []any{"string"}
	case float64:
		is = []any{"number"}
		if v == float64(int64(v)) {
			is = append(is, "integer")
		}
	case []any:
		is = []any{"array"}
		for _, item := range v {
			found = append(found, violations(file, dig(schema, "items"), item, at+"[]")...)
		}
	case object:
		is = []any{"object"}
		for key, member := range v {
			found = append(found, violations(file, cmp.Or(dig(schema, "additionalProperties"), dig(schema, "properties", key)), member, at+"."+key)...)
		}
		required, _ := dig(schema, "required").([]any)
		for _, key := range required {
			if _, ok := v[key.(string)]; !ok {
				found = append(found, fmt.Sprintf("%s lacks %s", at, key))
			}
		}
	}
	want, ok := dig(schema, "type").([]any)
	if !ok {
		want = []any{dig(schema, "type")}
	}
	if !slices.ContainsFunc(is, func(t any) bool { return slices.Contains(want, t) }) {
		found = append(found, fmt.Sprintf("%s is %v, want %v", at, is, want))
	}
	return found
}

func TestAnswersObeyTheirSchemas(t *testing.T) {
	for name, f := range scenes() {
		b := newBench(t, f)
		var file any
		if err := json.Unmarshal(b.get("api/v1/openapi.json").Body.Bytes(), &file); err != nil {
			t.Fatal(err)
		}
		for _, rt := range routes {
			if rt.summary == "" {
				continue
			}
			for _, target := range append(rt.addresses("api/v1/"+rt.name, ""), "api/v1/"+rt.name) {
				r, status := b.get(target), "default"
				if r.Code == http.StatusOK {
					status = "200"
				} else if name == "healthy" && strings.Contains(target, "?") {
					t.Errorf("%s: %s", target, r.Body)
				}
				var value any
				if err := json.Unmarshal(r.Body.Bytes(), &value); err != nil {
					t.Fatalf("%s: %v", target, err)
				}
				schema := dig(file, "paths", "/"+rt.name, "get", "responses", status, "content", "application/json", "schema")
				for _, v := range violations(file, schema, value, "") {
					t.Errorf("%s, %s: %s", name, target, v)
				}
				if len(violations(file, schema, object{"state": 1.0}, "")) == 0 {
					t.Errorf("%s: the schema accepts anything", target)
				}
			}
		}
	}
}
