package pgtest

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
)

// catalog is a table that all databases of a server share. Its other fields are SQL about the row t.
type catalog struct {
	name    string
	what    string // the row in words
	roles   string // the row vanishes with each of these roles
	where   string // leaves out the rows of the test's database, whose oid is db
	content string // what counts as a change, if not the whole row
	vital   bool   // the kit cannot go on after a change, so a private server refuses it, too
}

const nameOfObject = `coalesce((SELECT 'the role ' || rolname FROM pg_roles WHERE oid = %[1]s),
	(SELECT 'the database ' || datname FROM pg_database WHERE oid = %[1]s), (SELECT 'the tablespace ' || spcname FROM pg_tablespace WHERE oid = %[1]s))`

// sharedCatalogs lists all but pg_shdepend, which follows from the others. Only a superuser can read pg_authid, so pg_roles stands
// beside it.
func sharedCatalogs() []catalog {
	const role = `concat(to_jsonb(t) - 'rolvaliduntil' - 'rolconfig', extract(epoch FROM rolvaliduntil))` // the same in each time zone
	object := fmt.Sprintf(nameOfObject, "t.objoid")
	return []catalog{
		{name: "pg_authid", what: "'the login of the role ' || rolname", where: "rolname = login", vital: true,
			content: "concat(oid, rolsuper, rolcanlogin, rolpassword, rolvaliduntil < now() OR NULL)"},
		{name: "pg_database", what: "'whether the database is a template'", where: "t.oid = db AND datistemplate", content: "''", vital: true},
		{name: "pg_authid", what: "'the role ' || rolname", roles: "oid", content: role},
		{name: "pg_roles", what: "'the role ' || rolname", roles: "oid", content: role},
		{name: "pg_auth_members", what: "format('the membership of %s in the role %s', pg_get_userbyid(member), pg_get_userbyid(roleid))", roles: "roleid, member"},
		{name: "pg_db_role_setting", roles: "setrole", where: "setdatabase <> db", what: fmt.Sprintf("'the settings of ' || coalesce(%s, %s, 'all roles')",
			fmt.Sprintf(nameOfObject, "t.setrole"), fmt.Sprintf(nameOfObject, "t.setdatabase"))},
		{name: "pg_shdescription", what: "'the comment on ' || " + object, roles: "objoid", where: "objoid <> db"},
		{name: "pg_shseclabel", what: "'the security label of ' || " + object, roles: "objoid", where: "objoid <> db"},
		{name: "pg_database", what: "'the database ' || datname", where: "t.oid <> db", content: "to_jsonb(t) - 'datfrozenxid' - 'datminmxid' - 'dathasloginevt'"},
		{name: "pg_tablespace", what: "'the tablespace ' || spcname"},
		{name: "pg_parameter_acl", what: "'the rights on the parameter ' || parname"},
		{name: "pg_replication_origin", what: "'the replication origin ' || roname"},
		{name: "pg_subscription", what: "'the subscription ' || subname", content: "concat(oid, subname, subowner, subenabled)"},
	}
}

// query returns the digest, the words, the roles and the catalog of each row, and whether it is vital.
func (c catalog) query() string {
	return fmt.Sprintf(`SELECT encode(sha256(convert_to('%s' || (%s)::text, 'UTF8')), 'hex'), %s, concat_ws(',', %s), '%[1]s', %[5]t FROM pg_catalog.%[1]s t, test WHERE %[6]s`,
		c.name, cmp.Or(c.content, "to_jsonb(t)"), c.what, cmp.Or(c.roles, "NULL"), c.vital, cmp.Or(c.where, "true"))
}

func catalogNames() string {
	var names []string
	for _, c := range sharedCatalogs() {
		names = append(names, c.name)
	}
	slices.Sort(names)
	return "unnest('{" + strings.Join(slices.Compact(names), ",") + "}'::text[]) name, to_regclass('pg_catalog.' || name) catalog"
}

// writes has two counters of a transaction. One changes with each write to a shared catalog, the other with each update of a role.
type writes struct{ all, roleUpdates string }

// countWrites sends the statements in first along. If the server keeps no counts, both change each time.
func (s *session) countWrites(ctx context.Context, first string) (*writes, error) {
	if s.catalogs == "" {
		rows, err := queryText(ctx, s.conn, "SELECT array_agg(catalog::oid) FROM "+catalogNames())
		if err != nil {
			return nil, err
		}
		s.catalogs = rows[0][0]
	}
	rows, err := queryText(ctx, s.conn, first+`SELECT current_setting('track_counts'), pg_stat_get_xact_tuples_updated('pg_catalog.pg_authid'::regclass),
		sum(pg_stat_get_xact_tuples_inserted(c) + pg_stat_get_xact_tuples_updated(c) + pg_stat_get_xact_tuples_deleted(c)) FROM unnest('`+s.catalogs+"'::oid[]) c")
	if err != nil {
		return nil, err
	}
	if rows[0][0] == "off" {
		return &writes{rand.Text(), rand.Text()}, nil
	}
	return &writes{all: rows[0][2], roleUpdates: rows[0][1]}, nil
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
	outside, err := s.askWitness(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT "+literal(inside[at][1])+"; "+read+"; ROLLBACK")
	rows := slices.Concat(outside, slices.Delete(inside, at, at+1))
	seen := map[string]int{}
	for _, row := range rows {
		seen[row[0]]++
	}
	var changes []change
	for _, row := range rows {
		if seen[row[0]] == 1 {
			changes = append(changes, change{what: row[1], roles: strings.Split(row[2], ","), catalog: row[3], vital: row[4] == "t"})
		}
	}
	return changes, err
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
	roles, err := s.askWitness(ctx, "SELECT oid, rolname FROM pg_roles WHERE NOT "+isTestRole+" UNION ALL SELECT oid, NULL FROM pg_roles WHERE "+isTestRole)
	if err != nil {
		return err
	}
	own, foreign := ownRoles(roles, changes)
	for _, c := range changes {
		if c.vital {
			return s.refuse(fmt.Errorf("the statement changes %s, and the kit could not clean up after that; leave it out", c.what))
		}
		if !slices.ContainsFunc(c.roles, func(oid string) bool { return slices.Contains(own, oid) }) {
			if err := s.reachesBeyond("it changes " + c.what); err != nil {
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
