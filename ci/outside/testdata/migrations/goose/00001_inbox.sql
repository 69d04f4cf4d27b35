-- +goose Up
CREATE TABLE inbox (id varchar(64) NOT NULL);
ALTER TABLE inbox ADD PRIMARY KEY (id);

-- +goose Down
DROP TABLE inbox;
