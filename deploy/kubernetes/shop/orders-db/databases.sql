\getenv password SHOP_PASSWORD
CREATE ROLE shop LOGIN PASSWORD :'password' IN ROLE pg_read_all_stats;
CREATE DATABASE orders OWNER shop;
\connect orders
SET ROLE shop;
\ir tables.psql
RESET ROLE;
