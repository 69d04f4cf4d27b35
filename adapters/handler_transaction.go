package adapters

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"reflect"
)

// execOf finds the method of a transaction that executes a statement. Reflection keeps every database driver out of this
// package.
func execOf(tx any) (func(ctx context.Context, statement string) error, error) {
	v := reflect.ValueOf(tx)
	if !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() {
		return nil, errors.New("the transaction is nil")
	}
	if pool := gormPool(v); pool.IsValid() {
		if !canCommit(pool) {
			return nil, fmt.Errorf("this %T is not in a transaction: the effect would be committed alone; pass the tx of db.Transaction(func(tx *gorm.DB) error { … })", tx)
		}
		return execByGorm(v), nil
	}
	_, isConn := tx.(*sql.Conn) // its transaction may have begun with a statement, such as BEGIN IMMEDIATE
	if !canCommit(v) && !isConn {
		return nil, fmt.Errorf("%T is no transaction, because it has no Commit method: the effect would be committed alone; pass the transaction that also writes the dedup record", tx)
	}
	for _, name := range []string{"ExecContext", "Exec"} {
		if exec := v.MethodByName(name); exec.IsValid() && takesStatement(exec.Type()) {
			return execBy(exec), nil
		}
	}
	return nil, fmt.Errorf("%T has no method Exec(ctx, statement, …) or ExecContext; execute m.SQL() with it instead", tx)
}

func canCommit(v reflect.Value) bool { return v.MethodByName("Commit").IsValid() }

func takesStatement(t reflect.Type) bool {
	return t.NumIn() == 3 && t.IsVariadic() && t.In(0) == reflect.TypeFor[context.Context]() && t.In(1).Kind() == reflect.String &&
		t.NumOut() > 0 && t.Out(t.NumOut()-1) == reflect.TypeFor[error]()
}

func execBy(exec reflect.Value) func(context.Context, string) error {
	return func(ctx context.Context, statement string) error {
		results := exec.Call([]reflect.Value{reflect.ValueOf(&ctx).Elem(), reflect.ValueOf(statement)})
		err, _ := results[len(results)-1].Interface().(error)
		return err
	}
}

// gormPool returns what a *gorm.DB sends its statements to: the field Statement.ConnPool. For all other types the result is
// not valid. Every *gorm.DB has a Commit method, so only its pool tells a transaction from a database.
func gormPool(v reflect.Value) reflect.Value {
	statement := fieldOf(v, "Statement")
	pool := fieldOf(statement, "ConnPool")
	if pool.Kind() == reflect.Interface {
		pool = pool.Elem()
	}
	return pool
}

func fieldOf(v reflect.Value, name string) reflect.Value {
	if v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	if v.Kind() != reflect.Struct {
		return reflect.Value{}
	}
	return v.FieldByName(name)
}

func execByGorm(db reflect.Value) func(context.Context, string) error {
	return func(ctx context.Context, statement string) error {
		db := db
		if with := db.MethodByName("WithContext"); with.IsValid() {
			db = with.Call([]reflect.Value{reflect.ValueOf(&ctx).Elem()})[0]
		}
		result := db.MethodByName("Exec").Call([]reflect.Value{reflect.ValueOf(statement)})[0]
		err, _ := fieldOf(result, "Error").Interface().(error)
		return err
	}
}
