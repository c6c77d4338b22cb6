CREATE USER shop PASSWORD 'shop' IN ROLE pg_read_all_stats;
CREATE DATABASE orders OWNER shop;
CREATE DATABASE stock OWNER shop;
