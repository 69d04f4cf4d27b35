package pgtest

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
)

// catalog is a table that all databases of a server share. what, roles, where and content are SQL expressions about its row t.
type catalog struct {
	name    string
	what    string // describes the row in an error
	roles   string // the oids of roles; the row vanishes if one of them is dropped
	where   string // selects the rows to compare; db is the oid of the test's database, and login is the DSN's user
	content string // what counts as a change, if not the whole row
	vital   bool   // the kit cannot go on after a change, so a private server refuses it, too
}

const nameOfObject = `coalesce((SELECT 'the role ' || rolname FROM pg_roles WHERE oid = %[1]s),
	(SELECT 'the database ' || datname FROM pg_database WHERE oid = %[1]s), (SELECT 'the tablespace ' || spcname FROM pg_tablespace WHERE oid = %[1]s))`

// sharedCatalogs lists all shared catalogs except pg_shdepend, which follows from the others. It also lists the view pg_roles,
// because only a superuser can read pg_authid.
func sharedCatalogs() []catalog {
	const role = `concat(to_jsonb(t) - 'rolvaliduntil' - 'rolconfig', extract(epoch FROM rolvaliduntil))` // the same in each time zone
	object := fmt.Sprintf(nameOfObject, "t.objoid")
	settings := fmt.Sprintf("'the settings of ' || coalesce(%s, %s, 'all roles')",
		fmt.Sprintf(nameOfObject, "t.setrole"), fmt.Sprintf(nameOfObject, "t.setdatabase"))
	return []catalog{
		{name: "pg_authid", what: "'the login of the role ' || rolname", where: "rolname = login", vital: true,
			content: "concat(oid, rolsuper, rolcanlogin, rolpassword, rolvaliduntil < now() OR NULL)"},
		{name: "pg_database", what: "'whether the database is a template'", where: "t.oid = db AND datistemplate", content: "''", vital: true},
		{name: "pg_authid", what: "'the role ' || rolname", roles: "oid", content: role},
		{name: "pg_roles", what: "'the role ' || rolname", roles: "oid", content: role},
		{name: "pg_auth_members", roles: "roleid, member",
			what: "format('the membership of %s in the role %s', pg_get_userbyid(member), pg_get_userbyid(roleid))"},
		{name: "pg_db_role_setting", what: settings, roles: "setrole", where: "setdatabase <> db"},
		{name: "pg_shdescription", what: "'the comment on ' || " + object, roles: "objoid", where: "objoid <> db"},
		{name: "pg_shseclabel", what: "'the security label of ' || " + object, roles: "objoid", where: "objoid <> db"},
		{name: "pg_database", what: "'the database ' || datname", where: "t.oid <> db",
			content: "to_jsonb(t) - 'datfrozenxid' - 'datminmxid' - 'dathasloginevt'"},
		{name: "pg_tablespace", what: "'the tablespace ' || spcname"},
		{name: "pg_parameter_acl", what: "'the rights on the parameter ' || parname"},
		{name: "pg_replication_origin", what: "'the replication origin ' || roname"},
		{name: "pg_subscription", what: "'the subscription ' || subname", content: "concat(oid, subname, subowner, subenabled)"},
	}
}

func (c catalog) query() string {
	const text = `SELECT encode(sha256(convert_to('%s' || (%s)::text, 'UTF8')), 'hex'), %s, concat_ws(',', %s), '%[1]s', %[5]t ` +
		`FROM pg_catalog.%[1]s t, test WHERE %[6]s`
	return fmt.Sprintf(text, c.name, cmp.Or(c.content, "to_jsonb(t)"), c.what, cmp.Or(c.roles, "NULL"), c.vital, cmp.Or(c.where, "true"))
}

func catalogNames() string {
	var names []string
	for _, c := range sharedCatalogs() {
		names = append(names, c.name)
	}
	slices.Sort(names)
	return "unnest('{" + strings.Join(slices.Compact(names), ",") + "}'::text[]) name, to_regclass('pg_catalog.' || name) catalog"
}

// writeCounts has two counters of a transaction. They are only compared for equality.
type writeCounts struct {
	all         string // changes with each write to a shared catalog
	roleUpdates string // changes with each update of a role
}

// countWrites reads the counters. It sends the statements in first ahead of its query, in the same round trip. If the server keeps
// no statistics, the counters are random, so that every statement counts as a write.
func (s *session) countWrites(ctx context.Context, first string) (*writeCounts, error) {
	if s.catalogOIDs == "" {
		rows, err := queryText(ctx, s.conn, "SELECT array_agg(catalog::oid) FROM "+catalogNames())
		if err != nil {
			return nil, err
		}
		s.catalogOIDs = rows[0][0]
	}
	const readCounts = `SELECT current_setting('track_counts'), pg_stat_get_xact_tuples_updated('pg_catalog.pg_authid'::regclass),
		sum(pg_stat_get_xact_tuples_inserted(c) + pg_stat_get_xact_tuples_updated(c) + pg_stat_get_xact_tuples_deleted(c))`
	rows, err := queryText(ctx, s.conn, first+readCounts+" FROM unnest('"+s.catalogOIDs+"'::oid[]) c")
	if err != nil {
		return nil, err
	}
	if rows[0][0] == "off" {
		return &writeCounts{all: rand.Text(), roleUpdates: rand.Text()}, nil
	}
	return &writeCounts{all: rows[0][2], roleUpdates: rows[0][1]}, nil
}

// change is a row of a shared catalog that a transaction has added or removed. An update is both.
type change struct {
	what, catalog string
	roles         []string // oids
	vital         bool
}

// changes compares the catalogs inside the transaction with those that the witness sees in the same snapshot. What other clients do
// is on both sides, or on neither.
func (s *session) changes(ctx context.Context, readable []string) ([]change, error) {
	var queries []string
	for _, c := range sharedCatalogs() {
		if slices.Contains(readable, c.name) {
			queries = append(queries, c.query())
		}
	}
	read := fmt.Sprintf("WITH test AS (SELECT coalesce((SELECT oid FROM pg_database WHERE datname = %s), 4294967295) db, %s::name login) %s",
		literal(s.config.Database), literal(s.config.User), strings.Join(queries, " UNION ALL "))
	inside, err := queryText(ctx, s.conn, read+" UNION ALL SELECT NULL, pg_export_snapshot(), NULL, NULL, NULL")
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(inside, func(row []string) bool { return row[0] == "" })
	snapshot := inside[at][1]
	inside = slices.Delete(inside, at, at+1)
	enterSnapshot := "BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT " + literal(snapshot)
	outside, err := s.askWitness(ctx, enterSnapshot+"; "+read+"; ROLLBACK")
	return difference(outside, inside), err
}

func difference(outside, inside [][]string) (changes []change) {
	rows := slices.Concat(outside, inside)
	occurrences := map[string]int{} // by digest
	for _, row := range rows {
		occurrences[row[0]]++
	}
	for _, row := range rows {
		if occurrences[row[0]] == 1 {
			changes = append(changes, change{what: row[1], roles: strings.Split(row[2], ","), catalog: row[3], vital: row[4] == "t"})
		}
	}
	return changes
}

// inspect refuses what the transaction has changed beyond the test's database and roles, and marks the roles that it has created.
// It works with the rights of the login, whichever role the migration has set.
func (s *session) inspect(ctx context.Context) error {
	restore, err := s.saveSettings(ctx)
	if err != nil {
		return err
	}
	listReadable := "SELECT name FROM " + catalogNames() + " WHERE has_any_column_privilege(catalog, 'SELECT')"
	rows, err := queryText(ctx, s.conn, asLogin+listReadable)
	if err != nil {
		return err
	}
	readable := slices.Concat(rows...)
	changes, err := s.changes(ctx, readable)
	if err != nil {
		return err
	}
	const listRoles = "SELECT oid, rolname FROM pg_roles WHERE NOT " + isTestRole +
		" UNION ALL SELECT oid, NULL FROM pg_roles WHERE " + isTestRole
	roles, err := s.askWitness(ctx, listRoles)
	if err != nil {
		return err
	}
	own, foreign := ownRoles(roles, changes)
	for _, c := range changes {
		if c.vital {
			return s.refuse(fmt.Errorf("the statement changes %s, and the kit could not clean up after that; leave it out", c.what))
		}
		vanishesWithOwnRole := slices.ContainsFunc(c.roles, func(oid string) bool { return slices.Contains(own, oid) })
		if !vanishesWithOwnRole {
			if err := s.refuseOrRetire("it changes " + c.what); err != nil {
				return err
			}
		}
	}
	if s.tx.maySetPassword && !slices.Contains(readable, "pg_authid") {
		if err := s.refuseHiddenChanges(ctx, foreign); err != nil {
			return err
		}
	}
	return s.exec(ctx, fmt.Sprintf(markRoles, strings.Join(own, ","))+";"+restore)
}

// ownRoles returns the oids of the roles that are new or belong to a test, and the names of the others. committed has the oid of each
// role, and its name unless it belongs to a test.
func ownRoles(committed [][]string, changes []change) (own, foreign []string) {
	for _, role := range committed {
		if role[1] == "" {
			own = append(own, role[0])
		} else {
			foreign = append(foreign, role[1])
		}
	}
	for _, c := range changes {
		if c.catalog == "pg_roles" && !slices.ContainsFunc(committed, func(role []string) bool { return role[0] == c.roles[0] }) {
			own = append(own, c.roles[0])
		}
	}
	return own, foreign
}
